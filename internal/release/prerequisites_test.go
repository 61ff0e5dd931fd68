package main

import (
	"os/exec"
	"strings"
	"testing"
)

func TestPrerequisitesNameAnOldGo(t *testing.T) {
	const script = `mkdir "$0/scripts"; cp ../../scripts/prerequisites "$0/scripts"
printf 'module future\ngo 1.999.0\n' >"$0/go.mod"
GOTOOLCHAIN=local "$0/scripts/prerequisites" up`
	out, err := exec.Command("sh", "-ec", script, t.TempDir()).CombinedOutput()
	if err == nil || !strings.Contains(string(out), "needs Go 1.999.0") || !strings.Contains(string(out), "GOTOOLCHAIN=auto") {
		t.Errorf("got %v: %s", err, out)
	}
}
