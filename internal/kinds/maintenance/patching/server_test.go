package patching

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/kinds/kind"
)

// bootedServer returns a server whose agent has started, with a kernel from before that.
func bootedServer(t *testing.T) (server, api.System) {
	s := server(t.TempDir())
	for _, folder := range []string{"run/devctl", "var/lib/devctl", "etc/apt/apt.conf.d"} {
		if err := os.MkdirAll(s.path(folder), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	s.write(t, "etc/os-release", "ID=debian\nVERSION_ID=\"13\"\n", -time.Hour)
	s.write(t, "boot/initrd.img-6.12.1", "", -time.Hour)
	return s, s.must(t)
}

func (s server) write(t *testing.T, file, text string, fromNow time.Duration) {
	at := time.Now().Add(fromNow)
	err := errors.Join(os.MkdirAll(filepath.Dir(s.path(file)), 0o700), os.WriteFile(s.path(file), []byte(text), 0o600), os.Chtimes(s.path(file), at, at))
	if err != nil {
		t.Fatal(err)
	}
}

func (s server) must(t *testing.T) api.System {
	system, err := s.read()
	if err != nil {
		t.Fatal(err)
	}
	return system
}

func TestRebootDue(t *testing.T) {
	t.Parallel()
	for file, want := range map[string]bool{
		"run/reboot-required": true, "boot/initrd.img-6.12.2": true, "var/lib/dpkg/info/crun.list": true,
		"var/lib/dpkg/info/libc6:amd64.list": true, "var/lib/dpkg/info/curl.list": false,
	} {
		s, before := bootedServer(t)
		s.write(t, file, "", time.Hour)
		if after := s.must(t); !before.RebootDue.IsZero() || after.RebootDue.IsZero() == want || after.Boot != before.Boot || after.Release != "debian 13" {
			t.Errorf("%s changes %+v to %+v", file, before, after)
		}
	}
}

func TestKernelFromBeforeTheAgent(t *testing.T) {
	t.Parallel()
	const initStat = "1 (sys temd) S 0 1 1 0 -1 4194560 1 2 3 4 5 6 7 8 20 0 1 0 360000 22446080 3000"
	for name, c := range map[string]struct {
		kernel    string
		installed time.Duration
		want      bool
	}{
		"after the system's start":  {"6.12.2-amd64", -time.Hour, true},
		"before the system's start": {"6.12.2-amd64", -150 * time.Minute, false},
		"removed since":             {"6.12.1-amd64", -time.Hour, false},
	} {
		s, _ := bootedServer(t)
		s.write(t, "proc/stat", fmt.Sprintf("ctxt 7\nbtime %d\n", time.Now().Add(-3*time.Hour).Unix()), 0)
		s.write(t, "proc/1/stat", initStat, 0)
		s.write(t, "boot/vmlinuz-"+c.kernel, "", -30*day)
		s.write(t, "var/lib/dpkg/info/linux-image-6.12.2-amd64.list", "", c.installed)
		s.write(t, "var/lib/dpkg/info/podman.list", "", -time.Minute) // devctl has installed it
		if due := s.must(t).RebootDue; due.IsZero() == c.want {
			t.Errorf("%s: a reboot is due since %s", name, due)
		}
	}
}

func TestUpdatesAreRecorded(t *testing.T) {
	t.Parallel()
	const simulation = `Inst libc6 [2.41-12] (2.41-12+deb13u1 Debian-Security:13/stable-security [amd64])
Inst curl [8.14.1-1] (8.14.1-2 Debian:13.1/stable [amd64])
Conf libc6 (2.41-12+deb13u1 Debian-Security:13/stable-security [amd64])`
	s, _ := bootedServer(t)
	call := kind.Call{Args: []string{"m"}, Log: slog.New(slog.DiscardHandler), Output: func(_ context.Context, _ string, args ...string) (string, error) {
		if slices.Contains(args, installScript) {
			return "", errors.New("E: the disk is full")
		}
		return simulation, nil
	}}
	if err := s.checkUpdates(t.Context(), call); err != nil {
		t.Fatal(err)
	}
	first := s.must(t)
	if err := s.installUpdates(t.Context(), call); err == nil {
		t.Error("a failed installation succeeds")
	}
	got := s.must(t)
	if got.Pending != 1 || !got.PendingSince.Equal(first.PendingSince) || got.Installed != "m" || !strings.Contains(got.Failure, "disk is full") {
		t.Errorf("got %+v after %+v", got, first)
	}
}

func TestOrdersHoldForOneBoot(t *testing.T) {
	t.Parallel()
	s, system := bootedServer(t)
	for _, c := range []struct {
		order order
		want  string
	}{
		{order{Action: reboot, Boot: system.Boot}, "/bin/systemctl reboot"},
		{order{Action: reboot, Boot: "earlier"}, ""},
		{order{Action: install, Boot: system.Boot, ID: "m"}, api.Daemon + " install-updates m"},
		{order{Action: install, Boot: system.Boot, ID: "$HOME"}, ""},
		{order{Action: followWindow, Boot: system.Boot}, api.Daemon + " schedule-updates window"},
		{order{Action: leaveWindow, Boot: system.Boot}, api.Daemon + " schedule-updates server"},
	} {
		launched := ""
		n := kind.Node{Platform: api.PlatformServers, Launch: func(_ context.Context, _ string, argv ...string) error {
			launched = strings.Join(argv, " ")
			return nil
		}}
		if err := obey(t.Context(), n, s, c.order); launched != c.want || (err == nil) != (c.want != "") {
			t.Errorf("%+v launches %q: %v", c.order, launched, err)
		}
	}
}

func TestASoftRebootEndsTheShutdown(t *testing.T) {
	t.Parallel()
	s, before := bootedServer(t)
	s.write(t, stoppingFile, "", 0)
	s.write(t, releasedFile, "", 0)
	if err := s.forgetShutdown(); err != nil {
		t.Fatal(err)
	}
	if after := s.must(t); after != before {
		t.Errorf("the server reports %+v, want %+v", after, before)
	}
	if !s.modified(releasedFile).IsZero() {
		t.Error("the next shutdown would not wait for its handover")
	}
}
