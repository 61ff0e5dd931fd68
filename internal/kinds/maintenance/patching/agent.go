package patching

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/kinds/kind"
)

const (
	// updatesUnit runs apt, so there is only one such job at a time.
	updatesUnit = "devctl-updates.service"
	// scheduleUnit changes apt's configuration, also while apt runs.
	scheduleUnit = "devctl-update-schedule.service"
	// firstCheck leaves a new or rebooted server time for its own start.
	firstCheck = 15 * time.Minute
	// stoppingLook is the pause between two looks for a shutdown. systemLook is that for the other files.
	stoppingLook, systemLook = 500 * time.Millisecond, time.Minute
)

// action is what the leader wants from a server.
type action string

const (
	install action = "install updates"
	reboot  action = "reboot"
	release action = "continue its shutdown"

	followWindow action = "update only in the window"
	leaveWindow  action = "update by its own schedule"
)

// order is the body of a request to an agent. It only holds for one boot, so a repeated one reboots nothing twice.
type order struct {
	Action action `json:"action"`
	Boot   string `json:"boot"`
	ID     string `json:"id,omitempty"` // of the maintenance
}

// runAgent reports the state of the system, and looks for updates once a day.
func runAgent(ctx context.Context, n kind.Node) error {
	if !n.Platform.Facts().Installed {
		<-ctx.Done()
		return context.Cause(ctx)
	}
	if err := thisServer.forgetShutdown(); err != nil {
		n.Log.Warn("the server still counts as shutting down", "error", err)
	}
	var last api.System
	var read, changed time.Time
	nextCheck := time.Now().Add(firstCheck)
	for range backoff.Ticks(ctx, stoppingLook) {
		if time.Now().After(nextCheck) {
			nextCheck = time.Now().Add(day)
			if err := n.Launch(ctx, updatesUnit, api.Daemon, "check-updates"); err != nil {
				n.Log.Warn("cannot look for security updates", "error", err)
			}
		}
		news := thisServer.changed()
		if time.Since(read) < systemLook && news.Equal(changed) {
			continue
		}
		system, err := thisServer.read()
		if err != nil {
			n.Log.Warn("cannot read the state of the system", "error", err)
		}
		n.Report(kind.Report{Fill: func(r *api.NodeRecord) { r.System = system }, News: system != last})
		last, read, changed = system, time.Now(), news
	}
	return context.Cause(ctx)
}

func agentRoutes(n kind.Node) map[string]http.Handler {
	return kind.OrderRoute(api.PathMaintenance, func(ctx context.Context, o order) error {
		return obey(ctx, n, thisServer, o)
	})
}

func obey(ctx context.Context, n kind.Node, s server, o order) error {
	if !n.Platform.Facts().Installed {
		return errors.New("this node is not on a server")
	}
	system, err := s.read()
	switch {
	case err != nil:
		return err
	case system.Boot != o.Boot:
		return errors.New("the server has rebooted in the meantime")
	case o.Action == release:
		return s.mark(releasedFile)
	case o.Action == followWindow:
		return n.Launch(ctx, scheduleUnit, api.Daemon, "schedule-updates", byWindow)
	case o.Action == leaveWindow:
		return n.Launch(ctx, scheduleUnit, api.Daemon, "schedule-updates", byServer)
	case o.Action == reboot:
		return n.Launch(ctx, updatesUnit, "/bin/systemctl", "reboot") // in this unit, it waits for a running apt
	case o.Action != install, strings.ContainsFunc(o.ID, isOdd):
		return fmt.Errorf("unknown order %.40q", o.Action)
	case system.Installed == o.ID:
		return nil
	}
	return n.Launch(ctx, updatesUnit, api.Daemon, "install-updates", o.ID)
}
