package host

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"devctl/images"
	"devctl/internal/base/bytesize"
	"devctl/internal/clouds"
	"devctl/internal/clouds/localcloud"
	"devctl/internal/engine"
	"devctl/stacks"
)

// Verdicts of a check.
const (
	VerdictOK   = "ok"
	VerdictWarn = "warn"
	VerdictFail = "fail"
	VerdictSkip = "skip" // only of `devctl verify`
)

// Finding is the result of a check.
type Finding struct {
	Check   string `json:"check"`
	Verdict string `json:"verdict"` // ok | warn | fail | skip
	Detail  string `json:"detail"`
	Fix     string `json:"fix,omitempty"` // what to do about it; required if the verdict is fail
}

// Check checks one thing that devctl needs. It changes nothing.
type Check struct {
	Name string
	Run  func(context.Context) Finding
}

// OK returns a finding without a problem.
func OK(detail string) Finding { return Finding{Verdict: VerdictOK, Detail: detail} }

// Warn returns a finding that does not stop devctl.
func Warn(detail, fix string) Finding { return Finding{Verdict: VerdictWarn, Detail: detail, Fix: fix} }

// Fail returns a finding that does.
func Fail(detail, fix string) Finding { return Finding{Verdict: VerdictFail, Detail: detail, Fix: fix} }

const (
	gib = 1 << 30

	diskFail, diskWarn = 2 * gib, 8 * gib // images take about 2 GiB, nodes a few hundred MiB
)

// NobodyElse are the permission bits that other users must not have on a secret file.
const NobodyElse = 0o077

// machineChecks returns the checks for running devctl on this machine.
func machineChecks(home, bin string, spec *stacks.Spec) []Check {
	return []Check{
		{"binaries", func(context.Context) Finding { return checkBinaries(bin, spec) }},
		{"data folder", func(context.Context) Finding { return CheckHome(home) }},
		{"disk", func(context.Context) Finding { return checkDisk(home) }},
	}
}

// checkBinaries looks for the programs that devctl starts or installs on nodes.
func checkBinaries(bin string, spec *stacks.Spec) Finding {
	nodes := NodeDir(bin, spec)
	needed := []string{filepath.Join(bin, "pulumi"), filepath.Join(nodes, images.DaemonBinary), filepath.Join(nodes, "etcd"), filepath.Join(nodes, "etcdctl")}
	if clouds.Driver(spec.Provider).HostImages {
		needed = append(needed, filepath.Join(bin, localcloud.SupervisorBinary), filepath.Join(bin, "etcdutl"))
	}
	missing := slices.DeleteFunc(slices.Clone(needed), func(path string) bool {
		info, err := os.Stat(path)
		return err == nil && info.Mode().IsRegular() && info.Mode()&0o111 != 0
	})
	if len(missing) > 0 {
		return Fail("missing: "+strings.Join(missing, ", "), engine.Reinstall(bin))
	}
	if err := CheckProcessor(nodes, spec); err != nil {
		return Fail(err.Error(), GetPrograms(bin, spec))
	}
	return OK(fmt.Sprintf("%d programs in %s", len(needed), bin))
}

// CheckHome checks the data folder.
func CheckHome(home string) Finding {
	info, err := os.Stat(home)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		if parent := existing(home); unix.Access(parent, unix.W_OK|unix.X_OK) != nil {
			return Fail(fmt.Sprintf("this user cannot create %s in %s", home, parent), "set DEVCTL_HOME to another folder")
		}
		return OK(home + " (created by the first `devctl up`)")
	case err != nil:
		return Fail(err.Error(), "make it readable, or set DEVCTL_HOME to another folder")
	case !info.IsDir():
		return Fail(home+" is not a folder", "remove it, or set DEVCTL_HOME to another folder")
	case unix.Access(home, unix.R_OK|unix.W_OK|unix.X_OK) != nil:
		return Fail(home+" cannot be read and written by this user", "change its permissions, or set DEVCTL_HOME to another folder")
	}
	passphrase := filepath.Join(home, "passphrase")
	if info, err := os.Stat(passphrase); err == nil && info.Mode().Perm()&NobodyElse != 0 {
		return Fail(fmt.Sprintf("%s can be read by others (mode %04o)", passphrase, info.Mode().Perm()), "chmod 600 "+passphrase)
	}
	return OK(home)
}

func checkDisk(home string) Finding {
	dir := existing(home)
	var st unix.Statfs_t
	if err := unix.Statfs(dir, &st); err != nil {
		return Fail(fmt.Sprintf("read the free space of %s: %s", home, err), "set DEVCTL_HOME to a folder on a local disk")
	}
	return judgeDisk(dir, st.Bavail*uint64(st.Bsize))
}

// existing returns a folder, or the nearest parent that exists.
func existing(dir string) string {
	if _, err := os.Stat(dir); err != nil && filepath.Dir(dir) != dir {
		return existing(filepath.Dir(dir))
	}
	return dir
}

func judgeDisk(dir string, free uint64) Finding {
	detail := bytesize.Rounded(int64(free)) + " free at " + dir
	const fix = "free some space: `docker builder prune` and `docker image prune` remove only caches"
	switch {
	case free < diskFail:
		return Fail(detail+", at least 2 GiB are needed", fix)
	case free < diskWarn:
		return Warn(detail+", building images takes up to 8 GiB", fix)
	}
	return OK(detail)
}
