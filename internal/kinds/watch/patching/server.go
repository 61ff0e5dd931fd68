package patching

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/base/atomicfile"
	"devctl/internal/base/jsonfile"
)

// server reads and writes the files of a server. Its value is the root folder.
type server string

const thisServer server = "/"

// A reboot deletes the files in /run.
const (
	bootFile     = "run/devctl/boot"
	stoppingFile = "run/devctl/stopping"
	releasedFile = "run/devctl/released"
	updatesFile  = "var/lib/devctl/updates.json"
)

// needReboot are the files that only a reboot puts into use. Debian has no marker for the packages that containers run on.
var needReboot = []string{
	"boot/initrd.img-*", "var/lib/dpkg/info/podman.list", "var/lib/dpkg/info/crun.list", "var/lib/dpkg/info/conmon.list",
	"var/lib/dpkg/info/libc6:*.list",
}

const rebootMarker = "run/reboot-required"

func (s server) path(file string) string { return filepath.Join(string(s), file) }

// modified returns when a file was written, or the zero time if there is none.
func (s server) modified(file string) time.Time {
	info, err := os.Stat(s.path(file))
	if err != nil {
		return time.Time{}
	}
	return info.ModTime().UTC()
}

func (s server) mark(file string) error { return os.WriteFile(s.path(file), nil, 0o600) }

// changed returns when devctl's commands last had news for the agent.
func (s server) changed() time.Time {
	return slices.MaxFunc([]time.Time{s.modified(stoppingFile), s.modified(updatesFile)}, time.Time.Compare)
}

func (s server) read() (api.System, error) {
	boot, err := s.boot()
	updates, unread := s.updates()
	return api.System{
		Release: s.release(), Boot: boot, RebootDue: s.rebootDue(), Stopping: !s.modified(stoppingFile).IsZero(), SystemUpdates: updates,
	}, errors.Join(err, unread)
}

// boot returns the ID of this boot, and creates it first. The kernel's own stays the same when a container restarts.
func (s server) boot() (string, error) {
	id, err := os.ReadFile(s.path(bootFile))
	if errors.Is(err, fs.ErrNotExist) {
		id = []byte(rand.Text())
		err = atomicfile.Write(s.path(bootFile), id, 0o600)
	}
	if err != nil {
		return "", fmt.Errorf("identify the boot: %w", err)
	}
	return string(id), nil
}

func (s server) updates() (u api.SystemUpdates, err error) {
	if err := jsonfile.Read(s.path(updatesFile), &u); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return u, fmt.Errorf("read the state of the updates: %w", err)
	}
	return u, nil
}

// rebootDue returns when an update was installed that needs a reboot, or the zero time.
func (s server) rebootDue() time.Time {
	due, booted := s.modified(rebootMarker), s.modified(bootFile)
	for _, pattern := range needReboot {
		files, _ := fs.Glob(os.DirFS(string(s)), pattern) // the patterns are valid
		for _, file := range files {
			if written := s.modified(file); written.After(booted) {
				due = cmp.Or(due, written)
			}
		}
	}
	return due
}

// release returns the system's name and version, such as debian 13.
func (s server) release() string {
	text, _ := os.ReadFile(s.path("etc/os-release")) // without it, the end of support is unknown
	var id, version string
	for line := range strings.Lines(string(text)) {
		switch key, value, _ := strings.Cut(strings.TrimSpace(line), "="); key {
		case "ID":
			id = strings.Trim(value, `"`)
		case "VERSION_ID":
			version = strings.Trim(value, `"`)
		}
	}
	return id + " " + version
}
