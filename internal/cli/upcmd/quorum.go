package upcmd

import (
	"context"
	"fmt"
	"strings"

	"devctl/internal/cli/session"
	"devctl/internal/ops"
	"devctl/stacks"
)

// checkServersLeft refuses to update a stack that has lost most of its servers. It needs their survey.
func checkServersLeft(ctx context.Context, d *session.Session, spec *stacks.Spec) error {
	away, all := len(spec.Away), len(spec.Servers)
	if away == 0 || 2*away < all {
		return nil
	}
	return d.Last(spec.Stack).With(ctx, func(s ops.Stack, _ *stacks.Outputs) error {
		if _, err := ops.Ask(ctx, s.API.Status); err == nil || ctx.Err() != nil { // only SSH may be closed
			return ctx.Err()
		}
		err := fmt.Errorf("nothing was changed: stack %q does not work without %s", spec.Stack, strings.Join(spec.Away, ", "))
		const next = "start the servers; if they are lost, give their names in devctl:servers to new ones, and run "
		if away == all {
			return ops.WithNext(err, next+"%s and %s", "destroy", "recover")
		}
		return ops.WithNext(err, next+"%s", "etcd snapshot restore --latest")
	})
}
