package upcmd

import (
	"context"

	"devctl/internal/cli/session"
)

// warnOfBuild says why a preview replaces all machines.
func warnOfBuild(ctx context.Context, d *session.Session, stack string) {
	if err := d.CheckBuild(ctx, stack); err != nil {
		d.Warnf("%s. Only %s does that.", err, d.Command("up --new-build"))
	}
}
