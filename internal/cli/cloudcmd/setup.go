package cloudcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/output"
	"devctl/internal/cli/session"
	"devctl/internal/clouds"
	"devctl/internal/clouds/driver"
	"devctl/internal/ops"
	"devctl/internal/ops/backups"
	"devctl/internal/ops/cloudaccount"
	"devctl/internal/ops/workflows"
)

type setupOptions struct {
	gitHub, gitLab, branch string
	format                 output.Format
}

func newSetupCommand(d *session.Session) *cobra.Command {
	var opts setupOptions
	cmd := &cobra.Command{
		Use:   "setup",
		Short: "Create the buckets for state and backups, the KMS key and the role for CI",
		Long: `Creates what the spec names in devctl:state and devctl:backups: the buckets with their rules, and the KMS key.
It shows the list and asks first. It does not change a bucket that has files or rules. "destroy" removes none of these.

On AWS, --github or --gitlab also creates the role for the jobs of "ci init", and prints its variables. Run this for
each stack of these jobs, and again after you change a bucket or the hosted zone. The role can gain any permission, so
it only trusts the jobs of one branch. Protect that branch first.`,
		Example: `  devctl cloud setup -s prod
  devctl cloud setup -s prod --github example/shop`,
		Args: cmdutil.Exactly(),
		RunE: d.Asking(func(cmd *cobra.Command, _ []string) error { return runSetup(cmd, d, opts) }),
	}
	cmd.Flags().StringVar(&opts.gitHub, "github", "", "create a role for the jobs of `OWNER/REPOSITORY`")
	cmd.Flags().StringVar(&opts.gitLab, "gitlab", "", "create a role for the jobs of `GROUP/PROJECT`, or of a project's URL")
	cmd.Flags().StringVar(&opts.branch, "branch", "", "the `BRANCH` whose jobs get the role, if not the default one")
	cmdutil.AddFormat(cmd, &opts.format)
	return cmd
}

// jobs returns nil if no flag asks for a role.
func (o setupOptions) jobs(ctx context.Context, dir string) (*driver.Jobs, error) {
	repository, _ := workflows.FindRepository(ctx, dir) // it has a branch even without git
	branch := cmp.Or(o.branch, repository.Branch)
	switch {
	case o.gitHub != "" && o.gitLab != "":
		return nil, errors.New("use either --github or --gitlab")
	case o.gitLab != "":
		return cloudaccount.GitLabJobs(o.gitLab, branch)
	case o.gitHub != "":
		return cloudaccount.GitHubJobs(o.gitHub, branch)
	case o.branch != "":
		return nil, errors.New("--branch only works with --github or --gitlab")
	}
	return nil, nil
}

func runSetup(cmd *cobra.Command, d *session.Session, opts setupOptions) error {
	ctx := cmd.Context()
	project, spec, err := d.Project()
	if err != nil {
		return err
	}
	if d.Driver(spec.Provider).Account == nil {
		return cmdutil.Usagef(cmd, "stack %q is not on a cloud: choose another one with -s", spec.Stack)
	}
	jobs, err := opts.jobs(ctx, project.Root)
	if err != nil {
		return cmdutil.Usagef(cmd, "%w", err)
	}
	steps, err := plan(ctx, d, driver.Setup{Project: project.Name, Spec: spec, BackupDays: backups.RetentionDays(spec), CI: jobs})
	if err != nil {
		return fmt.Errorf("nothing was changed: %w", err)
	}
	if spec.Backups.Bucket == "" {
		d.Say("The stack has no backups. For them, name a new bucket in devctl:backups.bucket, and run this again.")
	}
	if spec.State.Backend == "" {
		d.Say("Only this machine has the state. To share it, name a new bucket in devctl:state.backend, and run this again.")
	}
	if err := apply(ctx, d, steps); err != nil {
		return err
	}
	lines := []string{fmt.Sprintf("The account is ready for stack %s.", spec.Stack)}
	for _, step := range steps {
		if len(step.Variables) > 0 {
			lines = append(lines, "Set these variables in CI:", "  "+strings.Join(step.Variables, "\n  "))
		}
	}
	return d.Write(opts.format, steps, lines...)
}

func plan(ctx context.Context, d *session.Session, setup driver.Setup) ([]driver.Step, error) {
	if err := d.Credentials(ctx, setup.Spec); err != nil {
		return nil, err
	}
	account, err := d.Account(ctx, setup.Spec, "")
	if err != nil {
		return nil, err
	}
	state, err := clouds.PlanState(ctx, setup.Spec)
	if err != nil { // the other steps may need a key that the state encrypts
		return nil, err
	}
	own, err := account.(driver.SetupAccount).PlanSetup(ctx, setup)
	return append([]driver.Step{}, slices.Concat(state, own)...), err
}

// apply shows the steps, asks, and runs them.
func apply(ctx context.Context, d *session.Session, steps []driver.Step) error {
	grid := output.NewGrid()
	var changes []driver.Step
	var warnings []string
	for _, step := range steps {
		grid.Row(string(step.Action), step.What, step.Details)
		for _, text := range step.Warnings {
			warnings = append(warnings, d.ErrStyle().Warn("warning: ")+text+".")
		}
		if step.Action != driver.Keep {
			changes = append(changes, step)
		}
	}
	if err := output.WriteLines(d.Streams.Err, append(grid.Lines(), warnings...)); err != nil || len(changes) == 0 {
		return err
	}
	if err := d.Prompt().Confirm(ctx, "Make these changes to the account?"); err != nil {
		return err
	}
	for _, step := range changes {
		if err := step.Run(ctx); err != nil {
			return ops.WithNext(fmt.Errorf("%s %s: %w", step.Action, step.What, err), "run the command again to continue")
		}
	}
	return nil
}
