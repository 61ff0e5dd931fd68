package e2e

import (
	"os/exec"
	"path/filepath"
	"testing"
)

// install runs `make install` for a new folder, and returns the path of its devctl. When the test ends, `make uninstall` must leave
// no file there.
func install(t *testing.T) string {
	t.Helper()
	prefix := filepath.Join(t.TempDir(), "my programs")
	run := func(target string) {
		// Other tests use the programs, so they must not be built again.
		if out, err := exec.Command("make", "-C", "../..", "--assume-old=build", target, "PREFIX="+prefix).CombinedOutput(); err != nil {
			t.Fatalf("make %s: %v\n%s", target, err, out)
		}
	}
	run("install")
	t.Cleanup(func() {
		run("uninstall")
		if left, err := filepath.Glob(filepath.Join(prefix, "*", "*")); err != nil || len(left) > 0 {
			t.Errorf("make uninstall has left %v: %v", left, err)
		}
	})
	return filepath.Join(prefix, "bin", "devctl")
}
