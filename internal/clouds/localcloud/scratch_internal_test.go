package localcloud

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"devctl/internal/clouds/driver/process"
)

func TestCheckSignals(t *testing.T) {
	t.Parallel()
	for before, want := range map[string]string{
		"": "<nil>",
		`kill() { command kill "$@"; echo "kill: Permission denied" >&2; false; }; `: "(kill: Permission denied), so the backup was not read: upgrade Docker",
	} {
		err := checkSignals(t.Context(), func(ctx context.Context, o process.Options) (int, error) {
			cmd := exec.CommandContext(ctx, o.Argv[0], o.Argv[1], before+o.Argv[2])
			cmd.Stderr = o.Stderr
			_ = cmd.Run() // its exit code says more
			return cmd.ProcessState.ExitCode(), nil
		})
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
