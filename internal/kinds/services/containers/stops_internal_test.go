package containers

import (
	"strings"
	"testing"

	"devctl/api"
)

func TestKillAdvice(t *testing.T) {
	t.Parallel()
	for want, command := range map[string][]string{
		"write `exec` in front":    {"sh", "-c", "echo preparing && node job.js"},
		"start the program itself": {"npm", "start"},
		"raise it from 10s":        {"node", "job.js"},
	} {
		if got := killAdvice(api.Service{Command: command, StopGrace: 10}); !strings.Contains(got, want) {
			t.Errorf("%q: got %q, want %q", command, got, want)
		}
	}
}
