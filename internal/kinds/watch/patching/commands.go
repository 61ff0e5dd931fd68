package patching

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/base/excerpt"
	"devctl/internal/base/jsonfile"
	"devctl/internal/kinds/kind"
	"devctl/units"
)

var commands = []kind.Command{
	{Use: "check-updates", Help: "count the security updates that this server lacks", Run: thisServer.checkUpdates},
	{Use: "install-updates ID", Help: "install them with unattended-upgrades", Run: thisServer.installUpdates},
	{Use: "hand-over", Help: "let other servers take over before this one shuts down", Run: thisServer.handOver},
}

//go:embed install.sh
var installScript string

// securityUpdate matches a package from a security archive, in a simulation of apt.
var securityUpdate = regexp.MustCompile(`(?mi)^Inst \S+ \[[^]]*\] \(.*-security`)

func (s server) checkUpdates(ctx context.Context, c kind.Call) error {
	_, unlisted := c.Output(ctx, "apt-get", "update", "--error-on=any")
	return errors.Join(unlisted, s.record(ctx, c, unlisted == nil, func(*api.SystemUpdates) {}))
}

func (s server) installUpdates(ctx context.Context, c kind.Call) error {
	ctx = context.WithoutCancel(ctx) // a shutdown must not interrupt dpkg
	said, failure := c.Output(ctx, "sh", "-ec", installScript)
	c.Log.Info("unattended-upgrades has ended", "output", said)
	return errors.Join(failure, s.record(ctx, c, failure == nil, func(u *api.SystemUpdates) {
		u.Installed, u.Failure = c.Args[0], ""
		if failure != nil {
			u.Failure = fmt.Sprintf("%.400s", strings.Join(excerpt.Cause(strings.Split(failure.Error(), "\n")), "; "))
		}
	}))
}

// record counts the pending updates, and writes the file for the agent. listed is set if apt has just got new lists.
func (s server) record(ctx context.Context, c kind.Call, listed bool, change func(*api.SystemUpdates)) error {
	u, _ := s.updates() // a damaged file is replaced
	now := time.Now().UTC()
	if listed || u.Checked.IsZero() {
		u.Checked = now
	}
	simulated, err := c.Output(ctx, "apt-get", "--simulate", "-o", "Debug::NoLocking=true", "dist-upgrade")
	if err == nil {
		u.Pending, u.PendingSince = len(securityUpdate.FindAllString(simulated, -1)), cmp.Or(u.PendingSince, now)
	}
	if u.Pending == 0 {
		u.PendingSince = time.Time{}
	}
	change(&u)
	return errors.Join(err, jsonfile.Write(s.path(updatesFile), u))
}

// handOver tells the agent of a shutdown, and waits until the leader lets it continue. It does nothing if only its unit stops.
func (s server) handOver(ctx context.Context, c kind.Call) error {
	state, err := c.Output(ctx, "systemctl", "show", "--property=SystemState", "--value")
	if err != nil || state != "stopping" {
		return err
	}
	if _, err := c.Output(ctx, "systemctl", "is-active", units.AgentName); err != nil {
		return nil // no leader would learn of it
	}
	if err := s.mark(stoppingFile); err != nil {
		return fmt.Errorf("announce the shutdown: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, units.HandoverTime)
	defer cancel()
	for range backoff.Ticks(ctx, 100*time.Millisecond) {
		if !s.modified(releasedFile).IsZero() {
			return nil
		}
	}
	c.Log.Warn("other servers have not taken over everything, shutting down anyway")
	return nil
}
