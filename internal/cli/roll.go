package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"devctl/api"
	"devctl/api/facts"
	"devctl/internal/base/suggest"
	"devctl/internal/cli/output"
	"devctl/internal/cli/planview"
	"devctl/internal/cli/progress"
	"devctl/internal/clouds/driver"
	"devctl/internal/ops"
	"devctl/stacks"
)

// rollTimeout is how long a replacement may take: the old machine stops, its group notices, the new machine boots and
// gets its data.
const rollTimeout = 20 * time.Minute

type rollOptions struct {
	timeout time.Duration
	nodes   []string // if empty, the outdated nodes
}

func newRollCommand(d *deps) *cobra.Command {
	var opts rollOptions
	cmd := &cobra.Command{
		Use:   "roll [NODE...]",
		Short: "Replace outdated main and data nodes on AWS, one by one",
		Long: `Replaces outdated main and data nodes, or the given ones, one at a time and main nodes first. Outdated nodes run
an older machine configuration than the stack's. AWS does not replace them by itself, and "up" only changes the
configuration of their next machine.

devctl waits until the other nodes can take over: etcd keeps its quorum, and every shard has a copy in sync. Then
it terminates the machine, and the autoscaling group creates a new one. devctl continues when the new machine has
joined with the stack's configuration and the stack is healthy. If that takes too long, it stops.

The first Ctrl-C finishes the current node. The second stops at once, but AWS still replaces a terminated machine.

AWS replaces workers by itself. On local, "up" replaces outdated nodes. On DigitalOcean, use "up --allow-replace
NODE".`,
		Example: `  devctl roll
  devctl roll main-2            # even if it is not outdated
  devctl -s prod roll --yes --timeout 30m`,
		ValidArgsFunction: completeSlots(d),
		RunE: func(cmd *cobra.Command, args []string) error {
			opts.nodes = args
			if err := mayAsk(cmd, d); err != nil {
				return err
			}
			return runRoll(cmd.Context(), d, opts)
		},
	}
	addTimeout(cmd, &opts.timeout, rollTimeout, "time limit for each node, until the stack is healthy")
	return cmd
}

// completeSlots offers main and data nodes that were not given yet.
func completeSlots(d *deps) cobra.CompletionFunc {
	return completeSpec(d, func(spec *stacks.Spec, args []string) []string {
		return slices.DeleteFunc(slotNames(spec), func(name string) bool { return slices.Contains(args, name) })
	})
}

func slotNames(spec *stacks.Spec) []string {
	var names []string
	for _, id := range slices.Concat(spec.Group(api.RoleMain), spec.Slots(api.RoleData)) {
		names = append(names, id.Name)
	}
	return names
}

func runRoll(ctx context.Context, d *deps, opts rollOptions) error {
	spec, err := d.spec()
	if err != nil {
		return err
	}
	if err := rollable(spec, opts.nodes); err != nil {
		return err
	}
	release, err := d.hold(spec.Stack, "roll")
	if err != nil {
		return err
	}
	defer release()
	c, out, err := d.reach(ctx, spec.Stack)
	if err != nil {
		return err
	}
	defer c.Close()
	st, err := askStatus(ctx, d, c)
	if err != nil {
		return err
	}
	ops.MarkOutdated(&st, out.Configs)
	nodes := ops.ToRoll(spec, st, opts.nodes)
	if len(nodes) == 0 {
		d.say("No changes: no main or data node of stack %s runs an older machine configuration than the stack's.", spec.Stack)
		return nil
	}
	machines, err := d.slots(ctx, spec)
	if err != nil {
		return err
	}
	for _, line := range rollPlan(spec, nodes, d.errStyle()) {
		d.say("%s", line)
	}
	if err := confirm(ctx, d, fmt.Sprintf("Replace %s of stack %s, one by one?", ops.Count(len(nodes), "node", "nodes"), spec.Stack)); err != nil {
		return err
	}
	return rollNodes(ctx, d, spec, machines, out, nodes, opts.timeout)
}

// rollNodes replaces the machines of nodes, and shows the progress.
func rollNodes(ctx context.Context, d *deps, spec *stacks.Spec, machines driver.Slots, out *stacks.Outputs, nodes []api.Identity, timeout time.Duration) error {
	show := d.display()
	defer show.Close()
	stack, err := d.connected(out)
	if err != nil {
		return err
	}
	defer stack.API.Close()
	what := ops.Count(len(nodes), "node", "nodes") + " of stack " + stack.Name
	show.Start("Rolling " + what)
	began := d.now()
	roll := ops.Roll{
		Cloud: facts.Of(spec.Provider).Title,
		Stack: stack, Machines: machines, Configs: out.Configs, Timeout: timeout, Hard: d.hard,
		Replaced: func(node api.Identity, id string) {
			show.Print(progress.Good, fmt.Sprintf("replaced %s by %s in %s", node.Name, id, progress.Elapsed(d.now().Sub(began))))
			began = d.now()
		},
		Finishing: func(node api.Identity) {
			show.Print(progress.Warn, "Interrupted: finishing "+node.Name+". Ctrl-C again stops at once.")
		},
	}
	if done, stopped, err := roll.Run(ctx, nodes); err != nil {
		show.Close()
		return rollError(d, roll.Cloud, nodes, done, stopped, err)
	}
	show.Done("Rolled " + what)
	return nil
}

// rollable refuses nodes that this command does not replace.
func rollable(spec *stacks.Spec, names []string) error {
	known := slotNames(spec)
	for _, name := range names {
		switch {
		case slices.Contains(known, name):
		case strings.HasPrefix(name, string(api.RoleWorker)+"-"):
			how := "up replaces it when its configuration changes"
			if by := facts.Of(spec.Provider).Replacer; by != "" {
				how = by + " replaces workers by itself"
			}
			return &usageError{command: "devctl roll", err: fmt.Errorf("%s is a worker: %s", name, how)}
		default:
			return &usageError{command: "devctl roll", err: fmt.Errorf("stack %q has no main or data node %q%s (use %s)", spec.Stack, name, suggest.Hint(name, known), strings.Join(known, ", "))}
		}
	}
	return ops.CheckRoll(spec, names)
}

// rollPlan says which nodes are replaced and what you will notice.
func rollPlan(spec *stacks.Spec, nodes []api.Identity, s output.Style) []string {
	var lines []string
	for _, role := range []api.Role{api.RoleMain, api.RoleData} {
		var names []string
		for _, n := range nodes {
			if n.Role == role {
				names = append(names, n.Name)
			}
		}
		if len(names) > 0 {
			lines = append(lines, s.Bold(strings.Join(names, ", ")), "  "+planview.InputOf(spec).NoticedOfRoll(role))
		}
	}
	return lines
}

// rollError says how far the roll got. done is the number of replaced nodes. stopped is set if the machine of the next one
// was already stopped.
func rollError(d *deps, cloud string, nodes []api.Identity, done int, stopped bool, err error) error {
	if !errors.Is(err, context.Canceled) {
		left := ""
		if done+1 < len(nodes) {
			left = "\n  not started: " + names(nodes[done+1:])
		}
		return ops.WithNext(fmt.Errorf("%w%s", withCopies(d, err), left), fmt.Sprintf("%s shows when the stack is healthy again, then %s continues", d.command("status --watch"), d.command("roll")))
	}
	what, rest := "replaced so far: "+names(nodes[:done]), nodes[done:]
	if stopped {
		what += "; " + cloud + " still replaces " + rest[0].Name
		rest = rest[1:]
	}
	if len(rest) > 0 {
		what += "; not started: " + names(rest)
	}
	return ops.WithNext(&cancelledError{what: what}, fmt.Sprintf("%s shows when the stack is healthy, then %s continues", d.command("status"), d.command("roll")))
}

func names(nodes []api.Identity) string {
	var all []string
	for _, n := range nodes {
		all = append(all, n.Name)
	}
	return orNone(strings.Join(all, ", "))
}
