package statuscmd

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"devctl/api"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/output"
	"devctl/internal/cli/session"
	"devctl/internal/ops"
	"devctl/internal/ops/chaosprobe"
)

var chaosScopes = []string{string(api.ScopeInstance), string(api.ScopeNode), string(api.ScopeZone)}

type chaosOptions struct {
	scope         api.Scope
	name          string
	run           bool
	down, timeout time.Duration
	format        output.Format
}

func NewChaosCommand(sess *session.Session) *cobra.Command {
	var o chaosOptions
	cmd := &cobra.Command{
		Use:   "chaos [instance|node|zone] [NAME]",
		Short: "Crash an instance, a node or a zone, and measure the downtime",
		Long: `Lists the targets that may be crashed now. With --run, it crashes one target while it probes the endpoint, Redis,
PostgreSQL and your services. It then reports downtime, lost writes and the time to heal. NAME can also be a service or
a role. If several targets fit, it picks one at random.

A fault only starts on a healthy stack. It never takes a quorum or the last copy of any data. A machine boots
again by itself, also after Ctrl-C. The exit code is 1 if no target may end, if the stack does not heal, or if
a confirmed write is lost.`,
		Example: `  devctl chaos
  devctl chaos instance web --run
  devctl chaos node data-2 --run --down 1m
  devctl chaos zone --run --yes -o json`,
		Annotations: cmdutil.Needs(cmdutil.State),
		Args:        o.readArgs,
		ValidArgs:   chaosScopes,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := session.MayAsk(cmd, sess); err != nil && o.run {
				return err
			}
			return runChaos(cmd.Context(), sess, o)
		},
	}
	cmd.Flags().BoolVar(&o.run, "run", false, "cause the fault; without it, nothing is changed")
	cmd.Flags().DurationVar(&o.down, "down", api.DefaultDowntime, "how long machines stay down")
	cmdutil.AddFormat(cmd, &o.format)
	cmdutil.AddTimeout(cmd, &o.timeout, 15*time.Minute, "time limit for the stack to heal")
	return cmd
}

func (o *chaosOptions) readArgs(cmd *cobra.Command, args []string) error {
	words := append(slices.Clone(args), "", "")
	o.scope, o.name = api.Scope(words[0]), words[1]
	switch {
	case len(args) > 0 && !slices.Contains(chaosScopes, args[0]):
		return cmdutil.Usagef(cmd, "unknown scope %q: use instance, node or zone, for example `chaos node worker-1`", args[0])
	case len(args) > 2, len(args) == 2 && o.name == "": // an unset variable must not select all targets
		return cmdutil.Usagef(cmd, "chaos %s takes one NAME, not %q", o.scope, args[1:])
	case o.run && o.scope == "":
		return cmdutil.Usagef(cmd, "--run needs to know what ends: instance, node or zone")
	case o.down < api.MinDowntime || o.down > api.MaxDowntime:
		return cmdutil.Usagef(cmd, "--down does not take %q: use a time from %s to %s", o.down, api.MinDowntime, api.MaxDowntime)
	case o.scope == api.ScopeInstance && cmd.Flags().Changed("down"):
		return cmdutil.Usagef(cmd, "--down is for nodes and zones: an instance restarts at once")
	}
	return nil
}

func runChaos(ctx context.Context, sess *session.Session, o chaosOptions) error {
	c, out, err := sess.Controllers(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	plan, err := chaosprobe.Plan(ctx, sess.Stack(c), o.scope, o.name)
	if err != nil {
		return err
	}
	allowed := plan.Allowed()
	if !o.run || len(allowed) == 0 {
		return showChaosPlan(sess, o, plan)
	}
	target := allowed[rand.N(len(allowed))]
	if err := sess.Prompt().Confirm(ctx, fmt.Sprintf("Crash %s of stack %q?", target, sess.Global.Stack)); err != nil {
		return err
	}
	show := sess.Display()
	r, err := chaosprobe.Drill{Stack: sess.Stack(c), Outputs: out, Target: target, Down: o.down, Timeout: o.timeout, Hard: sess.Hard}.Run(ctx)
	if err == nil {
		show.Done("Removed the probes' data")
	}
	show.Close()
	if r.Fault == nil {
		return err
	}
	return errors.Join(err, sess.Write(o.format, r, drillLines(r)...))
}

// showChaosPlan lists the targets. It fails if none may end.
func showChaosPlan(sess *session.Session, o chaosOptions, plan api.ChaosPlan) error {
	grid := output.NewGrid()
	if len(plan.Problems) == 0 {
		grid = output.NewGrid("SCOPE", "NAME", "NODES", "MAY END")
		for _, t := range plan.Targets {
			grid.Row(string(t.Scope), t.Name, strings.Join(t.Nodes, ","), mayEnd(t))
		}
	}
	if err := output.Write(sess.Streams.Out, o.format, chaosprobe.Report{DryRun: !o.run, ChaosPlan: plan}, grid.Write); err != nil {
		return err
	}
	allowed := plan.Allowed()
	switch {
	case len(plan.Problems) > 0:
		return ops.WithNext(errors.New("a fault needs a healthy stack:\n  "+strings.Join(plan.Problems, "\n  ")), "%s shows more", "status")
	case len(allowed) == 0:
		return ops.WithNext(errors.New("no such fault is safe, so nothing was ended"), "add nodes or replicas, or choose another target")
	}
	sess.Say("This was a dry run. %s causes a fault.", sess.Command(fmt.Sprintf("chaos %s %s --run", allowed[0].Scope, allowed[0].Name)))
	return nil
}

func mayEnd(t api.ChaosTarget) string {
	const shown = 2
	switch {
	case len(t.Refusals) == 0:
		return "yes"
	case len(t.Refusals) > shown:
		return fmt.Sprintf("no: %s; and %d more", strings.Join(t.Refusals[:shown], "; "), len(t.Refusals)-shown)
	}
	return "no: " + strings.Join(t.Refusals, "; ")
}

func drillLines(r chaosprobe.Report) []string {
	grid, notes := output.NewGrid("PROBE", "REQUESTS", "FAILED", "DOWNTIME", "LOST WRITES"), []string{""}
	for _, p := range r.Probes {
		if p.Skipped != "" {
			notes = append(notes, "Skipped "+p.Name+": "+p.Skipped)
			continue
		}
		for _, problem := range p.Problems {
			notes = append(notes, "Check "+p.Name+": "+problem)
		}
		lost := ""
		if p.Writes != nil {
			lost = fmt.Sprintf("%d of %d", p.Writes.Lost, p.Writes.Confirmed)
		}
		grid.Row(p.Name, fmt.Sprint(p.Requests), fmt.Sprint(p.Failed), fmt.Sprintf("%.1fs", p.DowntimeSeconds), lost)
	}
	end := fmt.Sprintf("The stack healed %.0fs after the fault of %s", r.HealSeconds, r.Fault.Target)
	if !r.Healed {
		end = fmt.Sprintf("The probes stopped before the stack had healed from the fault of %s", r.Fault.Target)
	} else if r.Fault.Seconds > 0 {
		end += fmt.Sprintf(", which stayed down for %ds", r.Fault.Seconds)
	}
	return append(append(grid.Lines(), notes...), end+".")
}
