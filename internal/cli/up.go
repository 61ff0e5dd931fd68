package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"devctl/internal/api"
	"devctl/internal/cli/output"
	"devctl/internal/cli/planview"
	"devctl/internal/cli/progress"
	"devctl/internal/clouds/driver"
	"devctl/internal/clouds/facts"
	"devctl/internal/compose"
	"devctl/internal/engine"
	"devctl/internal/localcloud"
	"devctl/internal/ops"
	"devctl/internal/planfile"
	"devctl/stacks"
)

type upOptions struct {
	timeout      time.Duration // 0: see limit
	plan         string        // file of an approved plan
	allowReplace []string      // names that may be deleted or replaced although they hold data
	confirmed    bool          // do not ask
}

// limit returns the time limit for the deployment on a provider.
func (o upOptions) limit(provider string) time.Duration {
	if o.timeout > 0 {
		return o.timeout
	}
	return deployTimeout + facts.Of(provider).ResizePause
}

// defaultLimits describes the time limits without --timeout.
func defaultLimits() string {
	text := fmt.Sprintf("default %.0fm", deployTimeout.Minutes())
	for _, cloud := range facts.Clouds() {
		if cloud.ResizePause > 0 {
			text += fmt.Sprintf(", on %s %.0fm", cloud.Title, upOptions{}.limit(cloud.Name).Minutes())
		}
	}
	return text
}

func newUpCommand(d *deps) *cobra.Command {
	var opts upOptions
	cmd := &cobra.Command{
		Use:   "up",
		Short: "Create a stack, or update it to match its spec",
		Long: `Creates the stack, or updates it to match its spec: the network, the nodes, and Redis, HAProxy and keepalived on
them. It first checks the spec and this machine. Then it shows the changes, asks for confirmation and shows
progress. Existing resources are kept. At the end it prints the stack's addresses.

Main nodes, data nodes, their disks and the network are only deleted or replaced if --allow-replace names them.

If the configuration of machines changes, main and data nodes are replaced one at a time:

- On local, up replaces each node when the others can take over.
- On AWS, run "devctl roll" after up.
- On DigitalOcean, up replaces the node that --allow-replace names.

At the end, up lists the nodes that are still outdated.

With --plan, up does not ask. It applies the plan that "preview --save-plan" wrote to the file. It refuses if the
spec, the program, the state or the resulting changes are different now.

If up fails or is interrupted, run it again to continue. The first Ctrl-C finishes the running step, the second
stops at once.`,
		Example: `  devctl up
  devctl up --yes               # skip confirmation
  devctl up -s alpha --yes      # the stack of stacks/Pulumi.alpha.yaml
  devctl up --plan plan.json    # apply the plan of preview --save-plan plan.json
  devctl up --allow-replace data-4`,
		Args: exactly(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if opts.plan == "" {
				if err := mayAsk(cmd, d); err != nil {
					return err
				}
			}
			opts.confirmed = d.global.yes
			return runUp(cmd.Context(), d, opts)
		},
	}
	addTimeout(cmd, &opts.timeout, 0, "time limit for the deployment ("+defaultLimits()+")")
	cmd.Flags().StringVar(&opts.plan, "plan", "", "apply the plan that preview --save-plan wrote to `FILE`")
	addAllowReplace(d, cmd, &opts.allowReplace)
	return cmd
}

func runUp(ctx context.Context, d *deps, opts upOptions) error {
	approved, err := readPlan(d, opts.plan)
	if err != nil {
		return err
	}
	spec, err := preflight(ctx, d)
	if err != nil {
		return err
	}
	d.warnOfOtherProject(spec.Stack)
	release, err := d.hold(spec.Stack, "up")
	if err != nil {
		return err
	}
	defer release()
	now, err := bringUp(ctx, d, spec, approved, opts)
	if err != nil {
		return err
	}
	ops.MarkOutdated(&now.Status, now.Outputs.Configs)
	return writeUp(d.streams.Out, d, spec, now.Outputs, now.Status, now.Changed)
}

// bringUp updates a stack that the caller has locked. approved is a saved plan, or nil.
func bringUp(ctx context.Context, d *deps, spec *stacks.Spec, approved *planfile.File, opts upOptions) (now ops.Running, err error) {
	allowed := opts.allowReplace
	if approved != nil {
		allowed = slices.Concat(allowed, approved.AllowReplace)
	}
	env, err := d.open(ctx, spec.Stack, spec, allowed)
	if err != nil {
		return now, err
	}
	defer env.Close()
	isNew := !env.Exists() // the preview creates an empty stack
	left := d.leftoversOf(spec.Stack, spec, env)
	if _, err := left.Adopt(ctx, false); err != nil {
		return now, err
	}
	may, err := approve(ctx, d, env, spec, approved, allowed, opts.confirmed)
	if err != nil {
		return now, err
	}
	update, strays, err := left.Sweeping(ctx, env.Up, func(found []driver.Stray) error {
		// Without outputs, the stack was never up, so no client knows its passwords.
		return onStack(d, func() (*stacks.Outputs, error) { return readOutputs(ctx, d, spec.Stack) },
			func(s ops.Stack, _ *stacks.Outputs) error { return s.CheckUnused(ctx, found) })
	})
	if err != nil {
		return now, err
	}
	err = makeWay(ctx, d, spec.Stack, may.losses, func(s ops.Stack, last *stacks.Outputs) error {
		return s.Spare(ctx, spec, last.Configs, may.losses)
	})
	if err != nil {
		return now, err
	}
	show := d.display()
	defer show.Close()
	err = makeWay(ctx, d, spec.Stack, may.losses, func(s ops.Stack, _ *stacks.Outputs) error { return s.Drain(ctx, may.losses) })
	if err != nil {
		return now, err
	}
	work, err := deployment(d, show, spec, opts.limit(spec.Provider))
	if err != nil {
		return now, err
	}
	now, err = ops.Up{
		New: isNew, Idle: may.idle && !strays, Made: env.Made(), Deploy: work, Supervise: env.Supervise, Hard: d.hard,
		Provision: func(ctx context.Context, begun func()) (bool, error) {
			return provision(ctx, d, show, update, spec, again(may.losses), begun)
		},
		Outputs: func(ctx context.Context) (*stacks.Outputs, error) { return d.outputs(ctx, spec.Stack) },
		Connect: d.connected,
	}.Run(ctx)
	if err != nil {
		return now, err
	}
	if now.Unsupervised != nil && !errors.Is(now.Unsupervised, localcloud.ErrNoSocket) {
		return now, ops.WithNext(fmt.Errorf("start the supervisor and the backup store of stack %q: %w", spec.Stack, now.Unsupervised), d.command("up")+" tries again")
	}
	show.Close()
	warnOfBroken(d, now.Status)
	if now.Unsupervised != nil {
		d.say("%s%s.", d.errStyle().Warn("warning: "), now.Unsupervised)
	}
	return now, nil
}

// again returns the command that continues an update. It must allow the same replacements again. What the update was to
// delete may be gone, and then its name is unknown.
func again(losses []ops.Loss) string {
	var names []string
	for _, l := range losses {
		if l.Action == engine.OpReplace {
			names = append(names, l.Name)
		}
	}
	if len(names) == 0 {
		return "up"
	}
	return "up --allow-replace " + strings.Join(names, ",")
}

// provision creates or updates the network and the machines. command continues it after a failure. See ops.Up for begun.
func provision(ctx context.Context, d *deps, show *progress.Display, update ops.Operation, spec *stacks.Spec, command string, begun func()) (changed bool, err error) {
	up := func(ctx context.Context, each func(engine.Event)) (engine.Summary, error) {
		summary, err := update(ctx, func(e engine.Event) {
			if planview.BeginsMachine(e, api.RoleMain) {
				begun()
			}
			each(e)
		})
		summary.Op = command
		return summary, err
	}
	summary, err := runOperation(ctx, d, show, up, "Bringing up stack "+spec.Stack, "Brought up stack "+spec.Stack)
	if err == nil && ctx.Err() != nil {
		err = ops.WithNext(ctx.Err(), d.command(command)+" continues where it stopped")
	}
	return summary.Changed(), err
}

// preflight loads the spec and checks everything that it can check before the first change. It reports all problems at
// once.
func preflight(ctx context.Context, d *deps) (*stacks.Spec, error) {
	spec, err := d.checkedSpec()
	if err != nil {
		return nil, err
	}
	var problems []error
	var unreadable error
	var reading sync.WaitGroup // about 100 MB of programs for machines
	reading.Go(func() { _, unreadable = d.images() })
	if _, err := d.services().Load(spec, &compose.Vault{}); err != nil {
		problems = append(problems, err)
	}
	if err := missingSecrets(ctx, d, spec); err != nil {
		problems = append(problems, err)
	}
	if err := d.credentials(ctx, spec); err != nil {
		problems = append(problems, err)
	}
	if spec.Provider == stacks.ProviderLocal {
		problems = append(problems, d.preflight(ctx, localcloud.PreflightArgs{Stack: spec.Stack, CIDR: spec.Network.CIDR, Nodes: spec.Size()})...)
	}
	reading.Wait()
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	if unreadable != nil {
		problems = slices.Insert(problems, 0, unreadable)
	}
	if len(problems) == 0 {
		return spec, nil
	}
	var b strings.Builder
	for _, problem := range problems {
		b.WriteString("\n  " + strings.ReplaceAll(problem.Error(), "\n", "\n    "))
	}
	return nil, ops.WithNext(&explainedError{text: fmt.Sprintf("this machine is not ready for stack %q, nothing was changed:%s", spec.Stack, b.String()), cause: errors.Join(problems...)},
		d.command("doctor")+" runs all checks")
}

// writeUp prints the result of `up`: how to reach the stack and what to try.
func writeUp(w io.Writer, d *deps, spec *stacks.Spec, out *stacks.Outputs, st api.Status, changed bool) error {
	s := d.outStyle()
	head := fmt.Sprintf("Stack %s is up: %d nodes", s.Bold(st.Stack), len(st.Nodes))
	if !changed {
		head = fmt.Sprintf("No changes: stack %s is up, %d nodes", s.Bold(st.Stack), len(st.Nodes))
	}
	reach, try := output.NewGrid(), output.NewGrid()
	try.Row("  "+d.command("status --watch"), s.Faint("# show nodes, shards and the endpoint"))
	head += introduceKinds(d, spec, out, st, reach, try)
	reach.Row("  Stats page", out.StatsURL)
	for _, service := range st.Services {
		for _, address := range published(out.Endpoint.Address, service) {
			reach.Row("  "+service.Name, address)
		}
	}
	lines := append([]string{head + "."}, reach.Lines()...)
	if names := ops.Outdated(st.Nodes); len(names) > 0 {
		lines = append(lines, "", s.Warn(ops.OutdatedText(names)+"."))
		for _, line := range renewal(d, spec.Provider, st.Nodes) {
			lines = append(lines, "  "+line)
		}
	}
	if names := ops.Displaced(spec, st.Nodes); len(names) > 0 {
		lines = append(lines, "", s.Warn(fmt.Sprintf("%s in a zone that the spec no longer lists: %s.", count(len(names), "node is", "nodes are"), strings.Join(names, ", "))),
			fmt.Sprintf("  %s moves one; continue with the next when %s says healthy", d.command("up --allow-replace "+names[0]), d.command("status")))
	}
	lines = append(lines, "", "Try:")
	for _, line := range append(lines, try.Lines()...) {
		if _, err := fmt.Fprintln(w, line); err != nil {
			return err
		}
	}
	return nil
}
