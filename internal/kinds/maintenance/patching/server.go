package patching

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/base/atomicfile"
	"devctl/internal/base/jsonfile"
	"devctl/internal/base/lists"
	"devctl/units"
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
	runFolder    = "var/lib/devctl/apt" // exists during an installation
)

// needReboot are the files that only a reboot puts into use. Debian has no marker for the packages that containers run on.
// devctl installs some of them, so they only count after the agent's start.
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

// forgetShutdown deletes the marks of a shutdown, which outlive a soft reboot. No agent starts during a shutdown.
func (s server) forgetShutdown() error {
	return errors.Join(os.RemoveAll(s.path(stoppingFile)), os.RemoveAll(s.path(releasedFile)))
}

// changed returns when devctl's commands last had news for the agent.
func (s server) changed() time.Time {
	files := []string{stoppingFile, updatesFile, filepath.Dir(units.UpdateWindowFile)}
	return slices.MaxFunc(lists.Map(files, s.modified), time.Time.Compare)
}

func (s server) read() (api.System, error) {
	boot, err := s.boot()
	updates, unread := s.updates()
	return api.System{
		Release: s.release(), Boot: boot, RebootDue: s.rebootDue(), Stopping: !s.modified(stoppingFile).IsZero(),
		Schedule: s.schedule(), SystemUpdates: updates,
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
	return cmp.Or(s.modified(rebootMarker), s.writtenAfter(s.modified(bootFile), needReboot...), s.newKernel())
}

// writtenAfter returns the time of a file that matches a pattern and is newer than since, or the zero time.
func (s server) writtenAfter(since time.Time, patterns ...string) time.Time {
	for _, file := range s.find(patterns...) {
		if written := s.modified(file); written.After(since) {
			return written
		}
	}
	return time.Time{}
}

func (s server) find(patterns ...string) (files []string) {
	for _, pattern := range patterns {
		found, _ := fs.Glob(os.DirFS(string(s)), pattern) // an invalid pattern finds nothing
		files = append(files, found...)
	}
	return files
}

// newKernel returns when a kernel was installed after the system's start, also before devctl, or the zero time.
// It compares no versions: a server that boots an older kernel on purpose would need a reboot forever.
func (s server) newKernel() time.Time {
	started, known := s.started()
	if !known {
		return time.Time{}
	}
	const prefix = "boot/vmlinuz-"
	packages := lists.Map(s.find(prefix+"*"), func(kernel string) string {
		return "var/lib/dpkg/info/linux-image-*" + strings.TrimPrefix(kernel, prefix) + "*.list"
	})
	return s.writtenAfter(started, packages...)
}

var (
	kernelStart = regexp.MustCompile(`(?m)^btime (\d+)$`)     // in /proc/stat, in seconds since 1970
	initStart   = regexp.MustCompile(`\) (?:\S+ ){19}(\d+) `) // in /proc/1/stat, in ticks since then
)

// tick is the unit of times in /proc.
const tick = 10 * time.Millisecond

// started returns when the first process has started. In a container, the kernel has started much earlier.
func (s server) started() (at time.Time, known bool) {
	seconds, hasKernel := s.number("proc/stat", kernelStart)
	ticks, hasInit := s.number("proc/1/stat", initStart)
	return time.Unix(seconds, 0).Add(time.Duration(ticks) * tick), hasKernel && hasInit
}

// number returns the first group of a pattern in a file.
func (s server) number(file string, pattern *regexp.Regexp) (value int64, found bool) {
	text, _ := os.ReadFile(s.path(file)) // a missing file has no number
	match := pattern.FindSubmatch(text)
	if match == nil {
		return 0, false
	}
	value, err := strconv.ParseInt(string(match[1]), 10, 64)
	return value, err == nil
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
