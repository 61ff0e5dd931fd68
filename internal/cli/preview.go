package cli

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"devctl/internal/cli/output"
	"devctl/internal/cli/planview"
	"devctl/internal/compose"
	"devctl/internal/engine"
	"devctl/internal/ops"
	"devctl/stacks"
)

type previewOptions struct {
	format           previewFormat
	detailedExitCode bool
	offline          bool
	against          string   // folder of a project
	savePlan         string   // file
	allowReplace     []string // saved in the plan
}

func newPreviewCommand(d *deps) *cobra.Command {
	opts := previewOptions{format: previewText}
	cmd := &cobra.Command{
		Use:     "preview",
		Aliases: []string{"plan"},
		Short:   "Show what up would change",
		Long: `Shows what "up" would change, without changing anything. You see which machines it replaces and in which order,
the effects on users, and the changes in each node's units and files. Secrets that change are named, but never
shown.

With -o markdown, it prints a comment for a pull request: a table, then folded details, at most 65,000 characters.

With --offline, it compares with the saved state. It needs no credentials, plugins or network, and lists what it
cannot know. With --against, it compares with the spec in another folder, for example a checkout of the main
branch. It then needs no state.

With --allow-replace, it shows what "up" would do with the same flag.

With --save-plan, it also writes the plan to a file. "up --plan" applies exactly that plan. If the plan deletes or
replaces a main node, a data node, a disk or the network, --allow-replace must name it here. "up" then needs
no other permission.`,
		Example: `  devctl preview
  devctl preview -o json | jq .summary
  devctl preview -o markdown > comment.md
  devctl preview --detailed-exitcode || echo "there are changes"
  devctl preview --save-plan plan.json && devctl up --plan plan.json
  devctl preview --offline                        # without a network
  git worktree add ../base main && devctl preview --against ../base`,
		Args: exactly(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			switch {
			case opts.against != "" && opts.savePlan != "":
				return usagef(cmd, "--save-plan and --against cannot be combined: a plan must compare with the real stack")
			case opts.offline || opts.against != "":
				return runOfflinePreview(cmd.Context(), d, opts)
			}
			return runPreview(cmd.Context(), d, opts)
		},
	}
	addPreviewFormat(cmd, &opts.format)
	cmd.Flags().BoolVar(&opts.detailedExitCode, "detailed-exitcode", false, "exit with 2 if there are changes")
	cmd.Flags().BoolVar(&opts.offline, "offline", false, "compare with the saved state, without a network")
	cmd.Flags().StringVar(&opts.against, "against", "", "compare with the spec of the project in this folder (implies --offline)")
	cmd.Flags().StringVar(&opts.savePlan, "save-plan", "", "write the plan to `FILE`, for up --plan")
	addAllowReplace(d, cmd, &opts.allowReplace)
	return cmd
}

func addPreviewFormat(cmd *cobra.Command, format *previewFormat) {
	cmd.Flags().VarP(format, "output", "o", strings.Join(previewFormats, "|"))
	mustRegister(cmd, "output", cobra.FixedCompletions(previewFormats, cobra.ShellCompDirectiveNoFileComp))
}

// previewFormat is the output format of a preview: one of previewFormats. It is a pflag.Value.
type previewFormat string

const (
	previewText     previewFormat = "text"
	previewMarkdown previewFormat = "markdown"
)

var previewFormats = []string{string(previewText), "json", "yaml", string(previewMarkdown)}

// String returns the format's name.
func (f *previewFormat) String() string { return string(*f) }

// Type returns the type name that help texts show.
func (f *previewFormat) Type() string { return "format" }

// Set sets the format. The default is also called "table", as in other commands.
func (f *previewFormat) Set(name string) error {
	if name == string(output.Table) {
		name = string(previewText)
	}
	if !slices.Contains(previewFormats, name) {
		return fmt.Errorf("use %s", strings.Join(previewFormats, ", "))
	}
	*f = previewFormat(name)
	return nil
}

func runPreview(ctx context.Context, d *deps, opts previewOptions) error {
	spec, err := preflight(ctx, d)
	if err != nil {
		return err
	}
	env, err := d.open(ctx, spec.Stack, spec, opts.allowReplace)
	if err != nil {
		return err
	}
	defer env.Close()
	found, err := preview(ctx, d, env, spec)
	if err != nil {
		return err
	}
	return showPlan(ctx, d, env, spec, found, opts)
}

// runOfflinePreview is runPreview without the cloud and the controllers.
func runOfflinePreview(ctx context.Context, d *deps, opts previewOptions) error {
	spec, err := d.checkedSpec()
	if err != nil {
		return err
	}
	if err := compose.Check(spec, d.environ()); err != nil {
		return err
	}
	base, err := baseSpec(opts.against, spec.Stack)
	if err != nil {
		return err
	}
	env, err := d.openOffline(ctx, spec, base, opts.against, opts.allowReplace)
	if err != nil {
		return err
	}
	defer env.Close()
	found, err := planOf(ctx, d, env, env.input, env.unknowns, func(context.Context) ops.Redeployment { return env.deployment })
	if err != nil {
		env.keep = true // the error names the log in it
		return err
	}
	found.offline, found.placeholders = true, env.placeholders()
	return showPlan(ctx, d, env, spec, found, opts)
}

// showPlan prints the plan and saves it. With --detailed-exitcode it also sets the exit code.
func showPlan(ctx context.Context, d *deps, env previewer, spec *stacks.Spec, found previewed, opts previewOptions) error {
	if err := checkAllowed("devctl preview", spec, found.plan.Losses, opts.allowReplace); err != nil {
		return err
	}
	if err := printPlan(d, opts.format, found.plan, "preview"); err != nil {
		return err
	}
	if err := found.deployment.Check(); err != nil {
		return err
	}
	if opts.savePlan != "" {
		if err := savePlan(ctx, d, env, spec, found, opts); err != nil {
			return err
		}
	}
	switch {
	case !opts.detailedExitCode:
		return nil
	case !found.plan.Empty():
		return &exitError{code: exitChanges}
	case found.deployment.Unknown != "" && !found.offline: // there may be changes
		return unknown(d, spec.Stack, found.deployment)
	}
	return nil
}

// printPlan writes the plan to stdout. command is the command that shows it again.
func printPlan(d *deps, f previewFormat, plan planview.Plan, command string) error {
	if f == previewMarkdown {
		_, err := io.WriteString(d.streams.Out, plan.Markdown(d.command(command)))
		return err
	}
	return output.Write(d.streams.Out, output.Format(f), plan, func(w io.Writer) error { return writePlan(w, plan, d.outStyle()) })
}

type previewed struct {
	plan         planview.Plan
	events       []engine.Event
	deployment   ops.Redeployment
	idle         bool // the engine has nothing to do
	offline      bool
	placeholders []string // they replace values that are not known yet
}

// approval returns the approval of everything in the preview.
func (p previewed) approval() approval { return approval{losses: p.plan.Losses, idle: p.idle} }

// preview asks the engine for the changes of an update and the controllers for those of a deployment.
func preview(ctx context.Context, d *deps, env environment, spec *stacks.Spec) (previewed, error) {
	return planOf(ctx, d, env, inputOf(spec), func() []string { return nil }, func(ctx context.Context) ops.Redeployment { return previewDeployment(ctx, d, spec) })
}

// previewDeployment returns how deploying the spec would change what the nodes run. It never fails.
func previewDeployment(ctx context.Context, d *deps, spec *stacks.Spec) ops.Redeployment {
	if d.global.access != "" {
		stack, err := d.connected(d.access.outputs())
		if err != nil {
			return ops.Redeployment{Unknown: err.Error()}
		}
		defer stack.API.Close()
		return d.services().RedeployServices(ctx, spec, stack)
	}
	set, err := d.images()
	if err != nil {
		return ops.Redeployment{Unknown: err.Error()}
	}
	out, err := readOutputs(ctx, d, spec.Stack)
	if err != nil {
		return ops.Redeployment{Unknown: fmt.Sprintf("cannot read the stack's outputs: %s", err)}
	}
	return d.services().Redeploy(ctx, spec, set.Deployed(), out, d.connected)
}

// previewer is a stack that can be previewed.
type previewer interface {
	Preview(ctx context.Context, each func(engine.Event)) (engine.Summary, error)
	// SecretValues returns all secrets of the stack, to hide them in the output.
	SecretValues(ctx context.Context) ([]string, error)
	// Basis reads the state for comparing it. keyOutput names the output that is the key for digests of secrets.
	Basis(ctx context.Context, keyOutput string) (engine.Basis, error)
}

// planOf runs a preview and creates a plan from it. Afterwards it calls unknowns, which returns what the preview could
// not find out.
func planOf(ctx context.Context, d *deps, env previewer, in planview.Input, unknowns func() []string,
	deployment func(context.Context) ops.Redeployment) (previewed, error) {
	show := d.display()
	defer show.Close()
	show.Start("Comparing stack " + in.Stack + " with its spec")
	show.Wait("the engine")
	// While the engine works, read the secrets from the state and ask the controllers.
	var summary engine.Summary
	var found previewed
	all, ctx := errgroup.WithContext(ctx)
	all.Go(func() (err error) {
		in.Secrets, err = env.SecretValues(ctx)
		return err
	})
	all.Go(func() error {
		found.deployment = deployment(ctx)
		return nil
	})
	all.Go(func() (err error) {
		summary, err = env.Preview(ctx, func(e engine.Event) { found.events = append(found.events, e) })
		return err
	})
	if err := all.Wait(); err != nil {
		show.Close()
		return found, operationError(d, summary, nil, err)
	}
	found.idle = !summary.Changed()
	in.Events, in.Deployment, in.Outdated = found.events, (*planview.Deployment)(&found.deployment), found.deployment.Outdated
	in.Packages = found.deployment.Packages
	in.Unknowns = append(in.Unknowns, unknowns()...)
	found.plan = planview.New(in)
	return found, nil
}

// previewQuietly asks the engine what an update would change and does not print it.
func previewQuietly(ctx context.Context, d *deps, env environment, spec *stacks.Spec) (approval, error) {
	show := d.display()
	defer show.Close()
	show.Start("Comparing stack " + spec.Stack + " with its spec")
	show.Wait("the engine")
	in := inputOf(spec)
	summary, err := env.Preview(ctx, func(e engine.Event) { in.Events = append(in.Events, e) })
	if err != nil {
		show.Close()
		return approval{}, operationError(d, summary, nil, err)
	}
	return approval{losses: planview.New(in).Losses, idle: !summary.Changed()}, nil
}

func writePlan(w io.Writer, plan planview.Plan, s output.Style) error {
	for _, line := range plan.Lines(s) {
		if _, err := fmt.Fprintln(w, line); err != nil {
			return err
		}
	}
	return nil
}
