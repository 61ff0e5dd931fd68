package backupcmd_test

import (
	"strings"
	"testing"

	"devctl/internal/cli/clitest"
)

func TestBadPaths(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	for command, want := range map[string]string{
		"files":                                           "give one --volume",
		"files --volume data --path ../etc":               "is outside the volume",
		"restore --latest --path a":                       "needs one --volume",
		"restore --latest --volume a --path=":             "--path is empty",
		"restore --latest --volume a --volume b --path a": "needs one --volume",
		"restore --latest --volume a --cluster --path a":  "no other part",
		"restore --latest --volume a --path a/../../b":    "is outside the volume",
	} {
		w.Run(strings.Fields("backup "+command)...).Want(t, 2, want)
	}
	if w.Touched() {
		t.Errorf("it has called %v", w.Env.Calls)
	}
}
