package upcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"devctl/components"
	"devctl/images"
	"devctl/internal/base/shellwords"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/output"
	"devctl/internal/cli/planview"
	"devctl/internal/cli/session"
	"devctl/internal/clouds/driver"
	"devctl/internal/engine"
	"devctl/internal/ops"
	"devctl/internal/ops/compose"
	"devctl/internal/ops/deploy"
	"devctl/internal/ops/guard"
	"devctl/internal/ops/offline"
	"devctl/internal/ops/provision"
	"devctl/stacks"
)

type previewOptions struct {
	format           previewFormat
	verbose          bool
	detailedExitCode bool
	offline          bool
	against          string   // folder of a project
	savePlan         string   // file
	allowReplace     []string // saved in the plan
}

func NewPreviewCommand(d *session.Session) *cobra.Command {
	opts := previewOptions{format: previewText}
	cmd := &cobra.Command{
		Use:     "preview",
		Aliases: []string{"plan"},
		Short:   "Show what up would change",
		Long: `Shows what "up" would change, without changing anything. Lost data and lost protection come first, then one line
for each service. You also see which machines it replaces and in which order, and the effects on users. Secrets that
change are named, but never shown. On a cloud, it also shows the monthly price, and checks the account's quotas.

With -o markdown, it prints a comment for a pull request: a table, then folded details, at most 65,000 bytes.

With --offline, it compares with the saved state. It needs no secrets, plugins or network, and lists what it
cannot know. With --against, it compares with the spec in another folder, for example a checkout of the main
branch. It then needs no state.

With --allow-replace or --pull, it shows what "up" would do with the same flag.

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
		Args: cmdutil.Exactly(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			switch {
			case opts.against != "" && opts.savePlan != "":
				return cmdutil.Usagef(cmd, "--save-plan and --against cannot be combined: a plan must compare with the real stack")
			case d.Pull && (opts.offline || opts.against != ""):
				return cmdutil.Usagef(cmd, "--pull asks registries, so it cannot be combined with --offline or --against")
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
	cmd.Flags().BoolVarP(&opts.verbose, "verbose", "v", false, "also show the units and files of changed services")
	addPull(d, cmd)
	addTakeOver(d, cmd)
	addAllowReplace(d, cmd, &opts.allowReplace)
	return cmd
}

func addPreviewFormat(cmd *cobra.Command, format *previewFormat) {
	cmd.Flags().VarP(format, "output", "o", strings.Join(previewFormats, "|"))
	cmdutil.MustRegister(cmd, "output", cobra.FixedCompletions(previewFormats, cobra.ShellCompDirectiveNoFileComp))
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

func runPreview(ctx context.Context, d *session.Session, opts previewOptions) error {
	spec, err := session.Preflight(ctx, d)
	if err != nil {
		return err
	}
	if err := d.CheckNewest(ctx, spec.Stack); err != nil {
		return err
	}
	d.SayNotes(spec)
	warnOfBuild(ctx, d, spec.Stack)
	if spec.Facts().Remote && !isUp(ctx, d, spec.Stack) {
		d.WarnOfOldCoreOS(spec)
		d.WarnOfOldImages(ctx)
	}
	env, err := d.Open(ctx, spec.Stack, spec, opts.allowReplace)
	if err != nil {
		return err
	}
	defer env.Close()
	previewer, err := Previewer(d, spec, env)
	if err != nil {
		return err
	}
	found, err := previewer.Run(ctx)
	if err != nil {
		return err
	}
	return showPlan(ctx, d, previewer, found, PlanOf(planview.InputOf(spec), found), opts)
}

// runOfflinePreview is runPreview without the cloud and the controllers.
func runOfflinePreview(ctx context.Context, d *session.Session, opts previewOptions) error {
	d.Variables.Offline = true
	spec, err := d.CheckedSpec()
	if err != nil {
		return err
	}
	if err := compose.Check(spec, d.Environ()); err != nil {
		return err
	}
	d.SayNotes(spec)
	base, err := offline.Base(opts.against, spec.Stack)
	if err != nil {
		return err
	}
	d.Unlock(base)
	env, err := OpenOffline(ctx, d, spec, base, opts.against, opts.allowReplace)
	if err != nil {
		return err
	}
	defer env.Close()
	previewer, err := Previewer(d, spec, env)
	if err != nil {
		return err
	}
	found, err := env.Compare(ctx, previewer)
	if err != nil {
		return err
	}
	return showPlan(ctx, d, previewer, found, PlanOf(OfflineInput(spec, env), found), opts)
}

// OpenOffline prepares a stack for an offline preview, see offline.Options.
func OpenOffline(ctx context.Context, d *session.Session, spec, base *stacks.Spec, against string, allowed []string) (*offline.Stack, error) {
	o, err := d.EngineOptions(engine.Options{Stack: spec.Stack, Kill: d.Hard.Done(), Backend: spec.State.Backend, SecretsProvider: spec.State.Secrets})
	if err != nil {
		return nil, err
	}
	set, err := d.Images()
	if err != nil {
		return nil, err
	}
	return offline.Open(ctx, offline.Options{
		Spec: spec, Base: base, Against: against, Allowed: allowed, Engine: o, Images: set, Services: d.Services(), Hard: d.Hard,
		Cloud:   func(spec *stacks.Spec, set *images.Set) components.Cloud { return d.CloudOf(spec, set, allowed) },
		Outputs: func() (*stacks.Outputs, error) { return d.Outputs(ctx, spec.Stack) },
	})
}

// showPlan prints the plan and saves it. With --detailed-exitcode it also sets the exit code.
func showPlan(ctx context.Context, d *session.Session, p provision.Previewer, found provision.Preview, plan planview.Plan, opts previewOptions) error {
	if err := guard.CheckAllowed(p.Spec, plan.Losses, opts.allowReplace); err != nil {
		return err
	}
	if err := printPlan(d, opts.format, folded(plan, opts.verbose), "preview --verbose"); err != nil {
		return err
	}
	if err := cmp.Or(found.Deployment.Check(), found.CheckAccount()); err != nil {
		return err
	}
	if opts.savePlan != "" {
		if err := savePlan(ctx, d, p, found, opts); err != nil {
			return err
		}
	}
	switch {
	case !opts.detailedExitCode:
		return nil
	case !plan.Empty():
		return &cmdutil.ExitError{Code: cmdutil.ExitChanges}
	case found.Deployment.Unreadable != nil: // there may be changes
		return ops.WithNext(errors.New("cannot tell whether your services change"), d.Command("config check")+" shows what this machine lacks")
	case found.Deployment.Unknown != "" && found.Offline && len(p.Spec.Services) > 0:
		return ops.WithNext(fmt.Errorf("cannot tell whether your services change: %s", found.Deployment.Unknown), "%s asks the stack", "preview")
	case found.Deployment.Unknown != "" && !found.Offline:
		return unknown(d, p.Spec.Stack, found.Deployment)
	}
	return nil
}

func savePlan(ctx context.Context, d *session.Session, p provision.Previewer, found provision.Preview, opts previewOptions) error {
	err := p.Save(ctx, found, opts.allowReplace, opts.savePlan)
	if refusal, ok := errors.AsType[*ops.NextError](err); ok {
		for i, command := range refusal.Commands {
			if flags, isUp := strings.CutPrefix(command, "up "); isUp {
				refusal.Commands[i] = "preview --save-plan " + shellwords.Readable(opts.savePlan) + " " + flags
			}
		}
	}
	if err == nil && (len(found.Deployment.Missing) > 0 || found.Deployment.Unreadable != nil) {
		d.Warnf("the plan does not cover your services, because this machine lacks some of their values.")
	}
	if err == nil {
		up := "up --plan " + shellwords.Readable(opts.savePlan)
		if d.From != nil {
			up += " --images-from " + d.From.Stack
		}
		if d.TakeOver {
			up += " --take-over"
		}
		d.Say("Saved the plan to %s. %s applies it, if nothing changes until then.", opts.savePlan, d.Command(up))
	}
	return err
}

// folded returns the plan as --verbose wants it.
func folded(plan planview.Plan, verbose bool) planview.Plan {
	if verbose {
		return plan
	}
	return plan.Folded()
}

// printPlan writes the plan to stdout. command is the command that shows it again.
func printPlan(d *session.Session, f previewFormat, plan planview.Plan, command string) error {
	if f == previewMarkdown {
		_, err := io.WriteString(d.Streams.Out, plan.Markdown(d.Command(command)))
		return err
	}
	return output.Write(d.Streams.Out, output.Format(f), plan, func(w io.Writer) error { return output.WriteLines(w, plan.Lines(d.OutStyle())) })
}

// Previewer returns what compares a stack with its spec, and shows that it works.
func Previewer(d *session.Session, spec *stacks.Spec, env provision.Previewable) (provision.Previewer, error) {
	project, err := stacks.FindProject(d.Global.Dir)
	if err != nil {
		return provision.Previewer{}, err
	}
	set, err := d.Images()
	return provision.Previewer{
		Spec: spec, Engine: env, Project: project.Name, Images: set, Services: d.Services(), Now: d.Now, Say: d.Say,
		Account: func(ctx context.Context, token string) (driver.Account, error) {
			return d.Account(ctx, spec, cmp.Or(token, d.Getenv(d.Driver(spec.Provider).Token.Env)))
		},
		Deployment: func(ctx context.Context) deploy.Redeployment { return previewDeployment(ctx, d, spec) },
		Step: func(compare func() (engine.Summary, error)) error {
			show := d.Display()
			defer show.Close()
			show.Start("Comparing stack " + spec.Stack + " with its spec")
			show.Wait("the engine")
			summary, err := compare()
			return session.OperationError(d, summary, nil, err)
		},
	}, err
}

// OfflineInput is planview.InputOf for an offline preview that has run.
func OfflineInput(spec *stacks.Spec, s *offline.Stack) planview.Input {
	in := planview.InputOf(spec)
	in.Against, in.Unknowns = s.Against, s.Unknowns()
	return in
}

// PlanOf returns a preview as users see it.
func PlanOf(in planview.Input, found provision.Preview) planview.Plan {
	in.Events, in.Secrets, in.Deployment = found.Events, found.Secrets, (*planview.Deployment)(&found.Deployment)
	in.Outdated, in.Packages = found.Deployment.Outdated, found.Deployment.Packages
	in.Price, in.Refusals = found.Price, found.Refusals
	return planview.New(in)
}

// previewDeployment returns how deploying the spec would change what the nodes run. It never fails.
func previewDeployment(ctx context.Context, d *session.Session, spec *stacks.Spec) deploy.Redeployment {
	if d.Global.Access != "" {
		stack, err := d.Connected(d.Access.Outputs())
		if err != nil {
			return deploy.Redeployment{Unknown: err.Error()}
		}
		defer stack.API.Close()
		return d.Services().RedeployServices(ctx, spec, stack)
	}
	set, err := d.Images()
	if err != nil {
		return deploy.Redeployment{Unknown: err.Error()}
	}
	out, err := session.ReadOutputs(ctx, d, spec.Stack)
	if err != nil {
		return deploy.Redeployment{Unknown: fmt.Sprintf("cannot read the stack's outputs: %s", err)}
	}
	return d.Services().Redeploy(ctx, spec, set.Deployed(), out, d.Connected)
}
