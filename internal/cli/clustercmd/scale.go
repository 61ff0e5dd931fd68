package clustercmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"devctl/api"
	"devctl/api/facts"
	"devctl/internal/base/suggest"
	"devctl/internal/cli/apply"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/completion"
	"devctl/internal/cli/session"
	"devctl/internal/ops"
	"devctl/internal/ops/machines"
	"devctl/internal/ops/specedit"
	"devctl/stacks"
)

// scaleTimeout is how long workers may take to start or stop.
const scaleTimeout = 10 * time.Minute

func NewScaleCommand(sess *session.Session) *cobra.Command {
	var timeout time.Duration
	cmd := &cobra.Command{
		Use:   "scale ROLE COUNT",
		Short: "Change the number of workers, or of data nodes on DigitalOcean",
		Long: `Changes the number of workers on a cloud, between devctl:nodes.worker.min and max. It waits until the
workers have joined and the stack is healthy. From then on, "up" does not change their number.
On DigitalOcean, this needs devctl:digitalocean.manageDroplets.

With devctl:nodes.worker.autoscale, COUNT is the number that the workers do not fall below, also on a local stack.
Others only go when the load allows it. Scale to min to undo this.

When there are too many workers, the controllers first remove machines that have not joined yet. Then they remove
workers without a load balancer, from the zone with the most workers. The cloud does not know which workers the
endpoint needs.

Instances leave a worker before it is removed. If you interrupt devctl during this time, run the command again.
Once they have left, the cloud continues without devctl.

On DigitalOcean, "scale data" adds or removes room for Redis servers. It writes devctl:nodes.data.count to the spec
and runs "up", which shows the plan and asks. It does not remove a node that has volumes. If it stops early, the spec
keeps the new number: run the command again.

To change other numbers of nodes, edit the spec.`,
		Example: `  devctl scale worker 4
  devctl -s prod scale worker 2 --timeout 20m
  devctl -s sea scale data 7`,
		Annotations: cmdutil.Needs(cmdutil.State),
		Args:        cmdutil.Exactly("ROLE", "COUNT"),
		ValidArgsFunction: completion.FromSpec(sess, func(spec *stacks.Spec, args []string) []string {
			if facts.Of(spec.Provider).Anonymous {
				return []string{string(api.RoleData), string(api.RoleWorker)}[2*min(1, len(args)):]
			}
			return []string{string(api.RoleWorker)}[min(1, len(args)):]
		}),
		RunE: func(cmd *cobra.Command, args []string) error {
			return runScale(cmd, sess, args[0], args[1], timeout)
		},
	}
	cmdutil.AddTimeout(cmd, &timeout, 0, "time limit for the nodes to join (default 10m for workers, and that of up for data nodes)")
	return cmd
}

func runScale(cmd *cobra.Command, sess *session.Session, role, asked string, timeout time.Duration) error {
	spec, err := sess.Spec()
	if err != nil {
		return err
	}
	if err := sess.CheckUpgradable(cmd.Context()); err != nil {
		return err
	}

	cloud := facts.Of(spec.Provider)
	if cloud.Anonymous && api.Role(role) == api.RoleData {
		return scaleData(cmd, sess, asked, timeout)
	}

	ctx := cmd.Context()
	count, err := scalable(spec, role, asked)
	if err != nil {
		return err
	}
	c, _, err := sess.Reach(ctx, spec.Stack)
	if err != nil {
		return err
	}
	defer c.Close()

	show := sess.Display()
	defer show.Close()
	err = machines.Scale(ctx, sess.Stack(c), cloud, count, cmp.Or(timeout, scaleTimeout))
	if next, ok := errors.AsType[*ops.NextError](err); ok && errors.Is(err, context.Canceled) {
		next.Err = &cmdutil.CancelledError{What: cmp.Or(cloud.Title, "the stack") + " continues"}
	}
	return err
}

// scaleData changes the number of data nodes in the spec, and runs up. It is for clouds where controllers cannot start machines.
func scaleData(cmd *cobra.Command, sess *session.Session, asked string, timeout time.Duration) error {
	count, err := strconv.Atoi(asked)
	if err != nil {
		return cmdutil.Usagef(cmd, "%q is not a number of data nodes", asked)
	}
	if err := session.MayAsk(cmd, sess); err != nil {
		return err
	}

	if _, err := session.Preflight(cmd.Context(), sess); err != nil { // before the spec changes
		return err
	}
	project, spec, err := sess.Project()
	if err != nil {
		return err
	}
	if _, err := sess.Outputs(cmd.Context(), spec.Stack); err != nil {
		return err
	}

	file, err := specedit.SetDataCount(project, spec.Stack, count)
	if err != nil {
		return fmt.Errorf("scale to %d data nodes, nothing was changed: %w", count, err)
	}
	sess.Say("Set devctl:nodes.data.count from %d to %d in %s.", spec.Nodes.Data.Count, count, file)
	return apply.Up(cmd.Context(), sess, apply.Options{Timeout: timeout, Confirmed: sess.Global.Yes, Shrinks: true})
}

// scalable returns the asked number of workers, or an error if this command cannot change it.
func scalable(spec *stacks.Spec, role, asked string) (int, error) {
	refuse := func(format string, args ...any) (int, error) {
		return 0, &cmdutil.UsageError{Command: "devctl scale", Err: fmt.Errorf(format, args...)}
	}
	if !slices.Contains(api.Roles(), api.Role(role)) {
		return refuse("there are no nodes of role %q%s (use worker)", role, suggest.Hint(role, []string{string(api.RoleWorker)}))
	}
	n, err := strconv.Atoi(asked)
	if err != nil && api.Role(role) == api.RoleWorker {
		return refuse("%q is not a number of workers", asked)
	}
	return n, machines.CheckScale(spec, api.Role(role), n)
}
