package volumebackups

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"

	"github.com/coreos/go-systemd/v22/journal"

	"devctl/api"
	"devctl/units"
)

// runCommand runs the user's command in its container. If that fails, its errors go to the log of the service. Its
// output never does, because it may be a dump.
func (u user) runCommand(ctx context.Context) error {
	container := strings.TrimSuffix(u.Unit, ".service")
	_, err := exec.CommandContext(ctx, units.Podman, "exec", container, "sh", "-c", "exec >/dev/null; "+u.Command).Output()
	if err == nil {
		return nil
	}
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && len(exit.Stderr) > 0 {
		said := strings.TrimSpace(string(exit.Stderr))
		fields := map[string]string{"SYSLOG_IDENTIFIER": container, "OBJECT_SYSTEMD_UNIT": u.Unit}
		for line := range strings.SplitSeq(said, "\n") {
			_ = journal.Send(commandLabel+": "+line, journal.PriErr, fields) // the error has the end of it too
		}
		const kept = 300
		err = fmt.Errorf("%w: %q", err, said[max(0, len(said)-kept):])
	}
	return fmt.Errorf("the %s of %s has failed: %w", commandLabel, strings.TrimPrefix(container, api.InstancePrefix), err)
}
