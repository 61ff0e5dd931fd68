package upcmd

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"devctl/internal/cli/apply"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/session"
	"devctl/internal/ops"
	"devctl/internal/ops/backups"
	"devctl/internal/ops/provision"
	"devctl/stacks"
)

// NewStackStopCommand returns `stack stop`.
func NewStackStopCommand(d *session.Session) *cobra.Command {
	var noBackup bool
	cmd := &cobra.Command{
		Use:   "stop",
		Short: "Stop a local stack, and keep its data",
		Long: `Shuts down all machines of a local stack. It then uses no CPU and no memory, and keeps all its data. It stays
stopped when Docker restarts. "devctl stack start" and "devctl up" start it again.

It takes a backup first, because "docker system prune" deletes the machines of a stopped stack.`,
		Example:     "  devctl stack stop\n  devctl stack stop -s alpha",
		Annotations: cmdutil.Needs(cmdutil.State),
		Args:        cmdutil.Exactly(),
		RunE:        func(cmd *cobra.Command, _ []string) error { return runStackStop(cmd.Context(), d, noBackup) },
	}
	cmd.Flags().BoolVar(&noBackup, "no-backup", false, "skip the backup")
	return cmd
}

// NewStackStartCommand returns `stack start`.
func NewStackStartCommand(d *session.Session) *cobra.Command {
	var timeout time.Duration
	cmd := &cobra.Command{
		Use:   "start",
		Short: "Start a local stack that was stopped",
		Long: `Starts the machines of a local stack, waits until it is healthy, and prints its addresses. It runs what it ran before
"devctl stack stop". To apply changes too, use "devctl up".`,
		Example:     "  devctl stack start\n  devctl stack start -s alpha",
		Annotations: cmdutil.Needs(cmdutil.State),
		Args:        cmdutil.Exactly(),
		RunE:        func(cmd *cobra.Command, _ []string) error { return runStackStart(cmd.Context(), d, timeout) },
	}
	cmdutil.AddTimeout(cmd, &timeout, apply.DeployTimeout, "how long to wait until the stack is healthy")
	return cmd
}

// withLocalStack locks the selected stack, which must be up on this machine.
func withLocalStack(ctx context.Context, d *session.Session, use func(*stacks.Spec, *stacks.Outputs) error) error {
	spec, err := d.Spec()
	if err != nil {
		return err
	}
	if d.Driver(spec.Provider).Host == nil {
		err := fmt.Errorf("stack %q runs on a cloud, and only local stacks can be stopped and started", spec.Stack)
		return ops.WithNext(err, "%s stops one service", "service stop NAME")
	}
	out, err := d.Outputs(ctx, spec.Stack)
	if err != nil {
		return err
	}
	if err := d.CheckNameFree(ctx, spec.Stack); err != nil {
		return err
	}
	release, err := d.Hold(spec.Stack, d.Arguments())
	if err != nil {
		return err
	}
	defer release()
	return use(spec, out)
}

func runStackStop(ctx context.Context, d *session.Session, noBackup bool) error {
	return withLocalStack(ctx, d, func(spec *stacks.Spec, _ *stacks.Outputs) error {
		show := d.Display()
		defer show.Close()
		if !noBackup {
			if err := backUpBeforeStop(ctx, d, spec); err != nil {
				return err
			}
		}

		show.Start("Stopping stack " + spec.Stack)
		if err := d.Host.Park(ctx, spec.Stack); err != nil {
			return ops.WithNext(err, "%s continues, and %s undoes it", "stack stop", "stack start")
		}
		show.Done("Stopped stack " + spec.Stack)
		show.Close()
		d.Say("It keeps its data. %s starts it again.", d.Command("stack start"))
		return nil
	})
}

// backUpBeforeStop takes the same backup as destroy. It fails without one, if the stack may have data.
func backUpBeforeStop(ctx context.Context, d *session.Session, spec *stacks.Spec) error {
	if parked, err := apply.IsParked(ctx, d, spec); err != nil || parked {
		return err
	}
	catalog, err := d.Backups()
	if err != nil {
		return err
	}

	err = d.Last(spec.Stack).With(ctx, func(s ops.Stack, _ *stacks.Outputs) error {
		plan := backups.PlanLastBackup(ctx, s, catalog)
		switch {
		case plan.Obstacle == nil:
			return plan.Take(ctx, s, 0)
		case plan.Optional:
			return nil
		}
		return plan.Obstacle
	})
	if err != nil && ctx.Err() == nil { // the hint of the backup would hide this one
		err = fmt.Errorf("stack %q still runs, because it cannot be backed up first: %s", spec.Stack, err)
		return ops.WithNext(err, "%s stops it anyway", "stack stop --no-backup")
	}
	return err
}

func runStackStart(ctx context.Context, d *session.Session, timeout time.Duration) error {
	d.PublishLater()
	return withLocalStack(ctx, d, func(spec *stacks.Spec, out *stacks.Outputs) error {
		st, err := apply.Resume(ctx, d, spec.Stack, out, timeout)
		if err != nil {
			return ops.WithNext(err, "%s shows more, and %s repairs the stack", "status", "up")
		}
		return apply.PublishAndWrite(ctx, d, spec, provision.Running{Outputs: out, Status: st, Changed: true})
	})
}

// checkCanBackUp refuses to destroy a stopped stack, which would lose all changes since its last backup.
func checkCanBackUp(ctx context.Context, d *session.Session, spec *stacks.Spec, opts destroyOptions) error {
	if parked, err := apply.IsParked(ctx, d, spec); err != nil || !parked || opts.noBackup {
		return err
	}
	err := fmt.Errorf("stack %q is stopped and cannot take a last backup, nothing was changed", spec.Stack)
	return ops.WithNext(err, "run %s first, or %s", "stack start", "destroy --no-backup")
}
