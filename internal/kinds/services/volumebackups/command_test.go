package volumebackups

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/base/filelock"
	"devctl/internal/base/lists"
	"devctl/test/poll"
)

// podmanWith returns a stand-in for `podman exec`. Its container has the machine's sh and some other programs.
func podmanWith(t *testing.T, programs ...string) string {
	t.Helper()
	bin := t.TempDir()
	for _, name := range append(programs, "sh", "cat", "sleep", "flock") {
		path, err := exec.LookPath(name)
		if err = errors.Join(err, os.Symlink(path, filepath.Join(bin, name))); err != nil {
			t.Fatal(err)
		}
	}

	podman := filepath.Join(bin, "podman")
	if err := os.WriteFile(podman, []byte("#!/bin/sh\nshift 3; exec setsid env PATH="+bin+` "$@"`), 0o700); err != nil {
		t.Fatal(err)
	}
	return podman
}

func TestEachFailedProgramFailsTheCommand(t *testing.T) {
	podman := podmanWith(t, "bash")
	for command, want := range map[string]string{
		"echo dump | cat":                       "",
		"echo a warning >&2; false || true":     "",
		"cat":                                   "", // it has no input
		"cat /missing | cat":                    "/missing: No such file",
		"cat /missing\necho done":               "/missing: No such file",
		"missing-program >/dev/null; echo done": "exit status 127",
	} {
		err := user{Service: "ledger", Command: command}.runCommand(t.Context(), podman)
		if (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: got %v, want %q", command, err, want)
		}
	}

	if err := (user{Command: "cat /missing | cat"}).runCommand(t.Context(), podmanWith(t)); err == nil {
		t.Error("without bash, a failed pipe passes")
	}
	if err := (user{Command: "false || true"}).runCommand(t.Context(), podmanWith(t)); err != nil {
		t.Errorf("without bash, a command without a pipe gives %v", err)
	}
}

func TestCommandThatHangsIsKilled(t *testing.T) {
	podman := podmanWith(t, "bash")
	for want, limit := range map[string]time.Duration{"it took more than 3s": 3 * time.Second, "cancelled": time.Hour} {
		lock, err := os.Create(filepath.Join(t.TempDir(), "lock"))
		if err != nil {
			t.Fatal(err)
		}
		defer lock.Close()

		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		started := lock.Name() + ".started"
		u := user{Service: "ledger", Command: fmt.Sprintf("flock %s sh -c '>%s; sleep 600' | cat", lock.Name(), started), Timeout: limit}
		ended := make(chan error)
		go func() { ended <- u.runCommand(ctx, podman) }()
		if limit == time.Hour {
			poll.Until(t, "the command runs", func() error { _, err := os.Stat(started); return err })
			cancel()
		}

		if got := fmt.Sprint(<-ended); !strings.Contains(got, "devctl.backup.command of ledger") || !strings.Contains(got, want) {
			t.Errorf("got %s, want %q", got, want)
		}
		poll.Until(t, "its processes are gone", func() error { return filelock.Try(lock) })
	}
}

func TestCommandOfAServiceThatIsDown(t *testing.T) {
	t.Parallel()
	users := []user{{Unit: "app-ledger-1.service", Service: "ledger", Command: "dump"}}
	err := showProcesses(map[string]string{users[0].Unit: "0"}).runCommands(t.Context(), users, -1)
	if !strings.Contains(fmt.Sprint(err), "of ledger cannot run") {
		t.Errorf("got %v", err)
	}
}

func pausedUnits(job Job) []string {
	return lists.Map(lists.Filter(job.Users, user.isPaused), func(u user) string { return u.Unit })
}

func TestIdleServicesOfAJob(t *testing.T) {
	t.Parallel()
	db, dump := []api.Volume{{Name: "db"}}, map[string]string{api.LabelBackupCommand: "dump"}
	all := []api.Service{
		{Name: "web", Volumes: db, Labels: dump}, {Name: "stopped", Volumes: db, Labels: dump}, {Name: "tidy", Volumes: db},
		{Name: "other", Volumes: []api.Volume{{Name: "pages"}}, Labels: dump},
	}
	job := Job{Volumes: []backup.Volume{{Name: "db"}}, Users: []user{
		userOf(api.Assignment{Unit: "app-web-1.service"}, &all[0]), userOf(api.Assignment{Unit: "app-stopped_run-3.service"}, &all[1]),
	}}
	job.addIdleServices(all)

	const want = "[stopped] [app-stopped_run-3.service app-web_run-*.service app-stopped_run-*.service app-tidy_run-*.service]"
	if got := fmt.Sprint(job.OldDumps, pausedUnits(job)); got != want {
		t.Errorf("the old dumps and the paused units are %s, want %s", got, want)
	}
}
