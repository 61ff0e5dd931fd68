package patching

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/base/atomicfile"
	"devctl/internal/base/excerpt"
	"devctl/internal/base/jsonfile"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/maintenance/disruption"
	"devctl/units"
)

//go:embed install.sh
var installScript string

var (
	// securityUpdate matches a package from a security archive, in a simulation of apt.
	securityUpdate = regexp.MustCompile(`(?mi)^Inst \S+ \[[^]]*\] \(.*-security`)
	// failedSource matches the URL and the suite of a source, and then its file, in the output of apt-get update.
	failedSource = regexp.MustCompile(`(?m)\bErr:\d+ (\S+ [^\s/]*)(.*)`)
)

// listing is the result of apt-get update, if it has tried all sources.
type listing struct{ failed []string }

// hasSecurity reports whether apt now knows the newest security updates.
func (l listing) hasSecurity() bool { return !slices.ContainsFunc(l.failed, namesSecurity) }

// namesSecurity reports whether a text has a source of security updates.
func namesSecurity(sources string) bool { return strings.Contains(sources, "-security") }

// summary names the failed sources. Those of security updates come first, so that a short list never lacks them.
func (l listing) summary() string {
	securityFirst := func(a, b string) int { return kind.Bit(namesSecurity(b)) - kind.Bit(namesSecurity(a)) }
	return disruption.Summarize(slices.SortedStableFunc(slices.Values(l.failed), securityFirst))
}

// fetchLists runs apt-get update with more variables. A dead source is not an error: the others still work.
func fetchLists(ctx context.Context, c kind.Call, variables ...string) (*listing, error) {
	args := slices.Concat(variables, []string{"LC_ALL=C", "apt-get", "update", "--error-on=any"})
	said, err := c.Output(ctx, "env", args...)
	if err == nil {
		return &listing{}, nil
	}
	matches := failedSource.FindAllStringSubmatch(said, -1)
	if len(matches) == 0 {
		return nil, err
	}
	c.Log.Warn("some package sources have failed", "error", err)
	var failed []string
	for _, match := range matches {
		if !strings.Contains(match[2], "Translation-") { // apt 3 also complains of these optional files
			failed = append(failed, strings.TrimSuffix(match[1], " ."))
		}
	}
	slices.Sort(failed)
	return &listing{failed: slices.Compact(failed)}, nil
}

func (s server) checkUpdates(ctx context.Context, c kind.Call) error {
	lists, err := fetchLists(ctx, c)
	return errors.Join(err, s.record(ctx, c, lists, func(*api.SystemUpdates) {}))
}

func (s server) installUpdates(ctx context.Context, c kind.Call) error {
	ctx = context.WithoutCancel(ctx) // a shutdown must not interrupt dpkg
	lists, failure := s.upgrade(ctx, c)
	return errors.Join(failure, s.record(ctx, c, lists, func(u *api.SystemUpdates) {
		u.Installed = c.Args[0]
		u.Failure = ""
		if failure != nil {
			u.Failure = fmt.Sprintf("%.400s", strings.Join(excerpt.Cause(strings.Split(failure.Error(), "\n")), "; "))
		}
	}))
}

// upgrade runs unattended-upgrades with lists of its own. The server's lists may name packages of a dead source, and
// one failed download ends the whole run.
func (s server) upgrade(ctx context.Context, c kind.Call) (*listing, error) {
	defer s.cleanRun()
	config, err := s.prepareRun()
	if err != nil {
		return nil, fmt.Errorf("configure apt: %w", err)
	}
	variable := "APT_CONFIG=" + config
	lists, err := fetchLists(ctx, c, variable)
	if err != nil {
		return nil, err
	}
	said, err := c.Output(ctx, "env", variable, "sh", "-ec", installScript)
	c.Log.Info("unattended-upgrades has ended", "output", said)
	return lists, err
}

// prepareRun returns a file for APT_CONFIG. That cannot prevent a reboot, because unattended-upgrades reads apt's
// folder last.
func (s server) prepareRun() (config string, err error) {
	s.cleanRun() // of one that lost its power
	config = filepath.Join(s.path(runFolder), "apt.conf")
	lists := filepath.Join(s.path(runFolder), "lists")
	return config, errors.Join(
		os.MkdirAll(filepath.Join(lists, "partial"), 0o755),
		os.WriteFile(config, fmt.Appendf(nil, "Dir::State::lists %q;\n", lists), 0o644),
		atomicfile.Write(s.path(units.UpdateRunFile), []byte(runConfig), 0o644),
	)
}

// cleanRun leaves what it cannot remove to the next run.
func (s server) cleanRun() {
	_ = os.RemoveAll(s.path(runFolder))
	_ = os.Remove(s.path(units.UpdateRunFile))
}

// record counts the pending updates, and writes the file for the agent. lists is nil if apt has not tried its sources.
func (s server) record(ctx context.Context, c kind.Call, lists *listing, change func(*api.SystemUpdates)) error {
	u, _ := s.updates() // a damaged file is replaced
	now := time.Now().UTC()
	if lists != nil {
		u.FailedSources = lists.summary()
	}
	if lists != nil && lists.hasSecurity() || u.Checked.IsZero() {
		u.Checked = now
	}
	simulated, err := c.Output(ctx, "apt-get", "--simulate", "-o", "Debug::NoLocking=true", "dist-upgrade")
	if err == nil {
		u.Pending = len(securityUpdate.FindAllString(simulated, -1))
		u.PendingSince = cmp.Or(u.PendingSince, now)
	}
	if u.Pending == 0 {
		u.PendingSince = time.Time{}
	}
	change(&u)
	return errors.Join(err, jsonfile.Write(s.path(updatesFile), u))
}
