package agent

import (
	"context"
	"log/syslog"
	"slices"
	"time"

	"github.com/coreos/go-systemd/v22/dbus"
	godbus "github.com/godbus/dbus/v5"

	"devctl/internal/agent/healthcheck"
	"devctl/units"
)

// healthScheduler returns what starts the Compose health checks of this node.
func (a *agent) healthScheduler() *healthcheck.Scheduler {
	return &healthcheck.Scheduler{
		Node:    healthcheck.OfNode,
		Units:   a.board.withHealthChecks,
		Monitor: a.systemd.monitorOf,
		Launch:  a.systemd.launchCheck,
		Report:  a.board.reporter(),
		Log:     a.Log,
	}
}

// withHealthChecks returns the installed units that have a health check. It needs no etcd.
func (b *board) withHealthChecks() (out []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for unit, o := range b.owned {
		if units.IsFromCompose(unit) && slices.Contains(o.Files, units.Config(unit, units.HealthFile)) {
			out = append(out, unit)
		}
	}
	return out
}

// monitorOf returns the main process of a unit, or 0 while the unit starts, stops or rests.
func (s *systemd) monitorOf(ctx context.Context, unit string) (pid int, err error) {
	err = s.call(ctx, "ask systemd for "+unit, func(ctx context.Context, c *dbus.Conn) error {
		// In this order, the process is never that of a later container, which has yet to pass its first check.
		main, err := c.GetUnitTypePropertyContext(ctx, unit, "Service", "MainPID")
		if err != nil {
			return err
		}
		state, err := c.GetUnitPropertyContext(ctx, unit, "SubState")
		if err != nil || state.Value.Value() != "running" {
			return err
		}
		return main.Value.Store(&pid)
	})
	return pid, err
}

// launchCheck runs one health check in a unit, because the agent's sandbox cannot enter a container.
func (s *systemd) launchCheck(ctx context.Context, unit string, limit time.Duration, argv []string) error {
	return s.startTransient(ctx, unit, argv,
		timeProperty("RuntimeMaxUSec", limit),
		timeProperty("StartLimitIntervalUSec", 0),
		dbus.Property{Name: "LogLevelMax", Value: godbus.MakeVariant(int32(syslog.LOG_NOTICE))}, // not each start and end
	)
}
