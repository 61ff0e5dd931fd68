package apply

import (
	"context"
	"fmt"
	"strings"

	"devctl/internal/base/lists"
	"devctl/internal/cli/session"
	"devctl/internal/ops"
	"devctl/stacks"
)

// Prepare checks that this project and this devctl may update the stack, and adds the key of its variables to the spec.
func Prepare(ctx context.Context, sess *session.Session, spec *stacks.Spec, opts Options) error {
	if sess.ForceRestart && !spec.Facts().Installed {
		err := ops.Inputf("--force-restart only works on your own servers")
		return ops.WithNext(err, "if the main nodes are lost, run %s", "etcd snapshot restore --latest")
	}
	if err := sess.CheckNameFree(ctx, spec.Stack); err != nil {
		return err
	}
	if err := refuseExample(ctx, sess, spec); err != nil {
		return err
	}

	if opts.rebuild != nil { // a lost stack has no machines to keep, and gets the key in its backup
		return nil
	}

	if err := refuseExpiringState(spec); err != nil {
		return err
	}
	if !opts.StartEmpty {
		if err := refuseBurying(ctx, sess, spec); err != nil {
			return err
		}
	}
	if err := refuseUnsharedState(ctx, sess, spec); err != nil {
		return err
	}
	if !opts.NewBuild {
		if err := sess.CheckBuild(ctx, spec.Stack); err != nil {
			return err
		}
	}
	return sess.AdoptVariables(ctx, spec)
}

// refuseExample refuses the placeholders of an example. An existing stack may keep the ranges, which let no stranger in.
func refuseExample(ctx context.Context, sess *session.Session, spec *stacks.Spec) error {
	problems := spec.ExampleValues()
	if len(problems) > 0 && IsUp(ctx, sess, spec.Stack) {
		problems = lists.Filter(problems, func(p stacks.Problem) bool { return p.Path == "devctl:sshKeys" })
	}
	if len(problems) == 0 {
		return nil
	}
	return &stacks.SpecError{Problems: problems, Next: "replace these values, and run the command again"}
}

// refuseExpiringState refuses a stack whose state the backups' rule would delete.
func refuseExpiringState(spec *stacks.Spec) error {
	problems := spec.StateAmongBackups()
	if len(problems) == 0 {
		return nil
	}
	return &stacks.SpecError{Problems: problems, Next: "name another bucket, and run the command again"}
}

// IsUp reports whether an update of the stack has ever finished.
func IsUp(ctx context.Context, sess *session.Session, stack string) bool {
	last, err := session.ReadOutputs(ctx, sess, stack)
	return err == nil && last != nil
}

// checkServersLeft refuses to update a stack that has lost most of its servers. It needs their survey.
func checkServersLeft(ctx context.Context, sess *session.Session, spec *stacks.Spec) error {
	away := len(spec.Away)
	all := len(spec.Servers)
	if away == 0 || 2*away < all {
		return nil
	}

	return sess.Last(spec.Stack).With(ctx, func(s ops.Stack, _ *stacks.Outputs) error {
		if _, err := ops.Ask(ctx, s.API.Status); err == nil || ctx.Err() != nil { // only SSH may be closed
			return ctx.Err()
		}

		err := fmt.Errorf("nothing was changed: stack %q does not work without %s", spec.Stack, strings.Join(spec.Away, ", "))
		const next = "start the servers; if they are lost, give their names in devctl:servers to new ones, and run "
		if away == all {
			return ops.WithNext(err, next+"%s and %s", "destroy --no-backup", "recover")
		}
		return ops.WithNext(err, next+"%s", "etcd snapshot restore --latest")
	})
}
