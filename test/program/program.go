// Package program runs real servers in tests.
package program

import (
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
)

// Start starts a program that stops when the test ends. Its output goes to a file that is shown if the test fails.
func Start(t *testing.T, name string, args ...string) *exec.Cmd {
	t.Helper()
	return StartWith(t, nil, name, args...)
}

// StartWith is Start for a program that inherits files, from descriptor 3 on.
func StartWith(t *testing.T, files []*os.File, name string, args ...string) *exec.Cmd {
	t.Helper()
	cmd := exec.Command(name, args...)
	cmd.ExtraFiles = files
	log, err := os.CreateTemp(t.TempDir(), "log")
	if err != nil {
		t.Fatal(err)
	}
	cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = log, log, &syscall.SysProcAttr{Setpgid: true}
	if err := cmd.Start(); err != nil {
		t.Fatalf("start %s: %v; next: scripts/prerequisites test", name, err)
	}
	t.Cleanup(func() {
		Kill(cmd)
		if text, err := os.ReadFile(log.Name()); t.Failed() && err == nil {
			t.Logf("%s:\n%s", cmd, text)
		}
	})
	return cmd
}

// Kill kills a program from Start, unless it has ended. This includes its children, which may still write files.
func Kill(cmd *exec.Cmd) {
	if cmd.Process.Signal(syscall.Signal(0)) == nil { // otherwise, its ID may belong to another process
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
	}
	_ = cmd.Wait()
}

// HAProxy returns the path of the version that nodes run. That of this machine may be older.
func HAProxy(t testing.TB) string {
	t.Helper()
	path := filepath.Join(Built(t, "."), "haproxy")
	if _, err := os.Stat(path); err != nil {
		t.Fatalf("%v: run `scripts/unpack-haproxy bin/haproxy` first", err)
	}
	return path
}

// root returns the top folder of this repository.
func root(t testing.TB) string {
	t.Helper()
	dir, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	for {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			break
		}
		parent := filepath.Dir(dir)
		if parent == dir {
			t.Fatal("no go.mod above the test")
		}
		dir = parent
	}
	return dir
}

// Built returns the path of a program in the bin folder of this repository.
func Built(t testing.TB, name string) string {
	t.Helper()
	path := filepath.Join(root(t), "bin", name)
	if _, err := os.Stat(path); err != nil {
		t.Fatalf("%v: `make test-all RUN=%s` builds it, and runs this test", err, t.Name())
	}
	return path
}
