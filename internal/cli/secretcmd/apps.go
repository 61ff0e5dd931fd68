package secretcmd

import (
	"context"
	"fmt"

	"devctl/internal/cli/session"
	"devctl/internal/ops"
	"devctl/internal/ops/secrets"
	"devctl/stacks"
)

// An app has secret variables, but no state, and so none of devctl's own secrets.

// listOwn describes devctl's own secrets.
func listOwn(ctx context.Context, sess *session.Session, spec *stacks.Spec) ([]secrets.Secret, error) {
	if sess.InApp() {
		return []secrets.Secret{}, nil
	}
	return sess.SecretsOf(spec).List(ctx)
}

func refuseOwn(key string) error {
	return ops.WithNext(fmt.Errorf("%s is a secret of the stack itself, nothing was changed", key),
		"give your variable another name, or run the command in the repository that owns the stack")
}
