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
func NewStackStopCommand(sess *session.Session) *cobra.Command {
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
		RunE:        func(cmd *cobra.Command, _ []string) error { return runStackStop(cmd.Context(), sess, noBackup) },
	}
	cmd.Flags().BoolVar(&noBackup, "no-backup", false, "skip the backup")
	return cmd
}

// NewStackStartCommand returns `stack start`.
func NewStackStartCommand(sess *session.Session) *cobra.Command {
	var timeout time.Duration
	cmd := &cobra.Command{
		Use:   "start",
		Short: "Start a local stack that was stopped",
		Long: `Starts the machines of a local stack, waits until it is healthy, and prints its addresses. It runs what it ran before
"devctl stack stop". To apply changes too, use "devctl up".`,
		Example:     "  devctl stack start\n  devctl stack start -s alpha",
		Annotations: cmdutil.Needs(cmdutil.State),
		Args:        cmdutil.Exactly(),
		RunE:        func(cmd *cobra.Command, _ []string) error { return runStackStart(cmd.Context(), sess, timeout) },
	}
	cmdutil.AddTimeout(cmd, &timeout, apply.DeployTimeout, "how long to wait until the stack is healthy")
	return cmd
}

// withLocalStack locks the selected stack, which must be up on this machine.
func withLocalStack(ctx context.Context, sess *session.Session, use func(*stacks.Spec, *stacks.Outputs) error) error {
	spec, err := sess.Spec()
	if err != nil {
		return err
	}
	if sess.Driver(spec.Provider).Host == nil {
		err := fmt.Errorf("stack %q runs on a cloud, and only local stacks can be stopped and started", spec.Stack)
		return ops.WithNext(err, "%s stops one service", "service stop NAME")
	}
	out, err := sess.Outputs(ctx, spec.Stack)
	if err != nil {
		return err
	}
	if err := sess.CheckNameFree(ctx, spec.Stack); err != nil {
		return err
	}
	release, err := sess.Hold(spec.Stack, sess.Arguments())
	if err != nil {
		return err
	}
	defer release()
	return use(spec, out)
}

func runStackStop(ctx context.Context, sess *session.Session, noBackup bool) error {
	return withLocalStack(ctx, sess, func(spec *stacks.Spec, _ *stacks.Outputs) error {
		show := sess.Display()
		defer show.Close()
		if !noBackup {
			if err := backUpBeforeStop(ctx, sess, spec); err != nil {
				return err
			}
		}

		show.Start("Stopping stack " + spec.Stack)
		if err := sess.Host.Park(ctx, spec.Stack); err != nil {
			return ops.WithNext(err, "%s continues, and %s undoes it", "stack stop", "stack start")
		}
		show.Done("Stopped stack " + spec.Stack)
		show.Close()
		sess.Say("It keeps its data. %s starts it again.", sess.Command("stack start"))
		return nil
	})
}

// backUpBeforeStop takes the same backup as destroy. It fails without one, if the stack may have data.
func backUpBeforeStop(ctx context.Context, sess *session.Session, spec *stacks.Spec) error {
	if parked, err := apply.IsParked(ctx, sess, spec); err != nil || parked {
		return err
	}
	catalog, err := sess.Backups()
	if err != nil {
		return err
	}

	err = sess.Last(spec.Stack).With(ctx, func(s ops.Stack, _ *stacks.Outputs) error {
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

func runStackStart(ctx context.Context, sess *session.Session, timeout time.Duration) error {
	sess.PublishLater()
	return withLocalStack(ctx, sess, func(spec *stacks.Spec, out *stacks.Outputs) error {
		st, err := apply.Resume(ctx, sess, spec.Stack, out, timeout)
		if err != nil {
			return ops.WithNext(err, "%s shows more, and %s repairs the stack", "status", "up")
		}
		return apply.PublishAndWrite(ctx, sess, spec, provision.Running{Outputs: out, Status: st, Changed: true})
	})
}

// checkCanBackUp refuses to destroy a stopped stack, which would lose all changes since its last backup.
func checkCanBackUp(ctx context.Context, sess *session.Session, spec *stacks.Spec, opts destroyOptions) error {
	if parked, err := apply.IsParked(ctx, sess, spec); err != nil || !parked || opts.noBackup {
		return err
	}
	err := fmt.Errorf("stack %q is stopped and cannot take a last backup, nothing was changed", spec.Stack)
	return ops.WithNext(err, "run %s first, or %s", "stack start", "destroy --no-backup")
}
