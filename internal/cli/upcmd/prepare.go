package upcmd

import (
	"context"

	"devctl/internal/cli/session"
)

// warnOfBuild says why a preview replaces all machines.
func warnOfBuild(ctx context.Context, sess *session.Session, stack string) {
	if err := sess.CheckBuild(ctx, stack); err != nil {
		sess.Warnf("%s. Only %s does that.", err, sess.Command("up --new-build"))
	}
}
