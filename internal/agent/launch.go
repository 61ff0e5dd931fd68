package agent

import (
	"context"
	"errors"
	"time"

	"github.com/coreos/go-systemd/v22/dbus"
	godbus "github.com/godbus/dbus/v5"
)

// launchedStop is how long a shutdown waits for a launched program. It may be in the middle of an installation.
const launchedStop = 15 * time.Minute

// launch implements kind.Node.Launch. The unit outlives the agent, and only its first process gets a signal to stop.
func (s *systemd) launch(ctx context.Context, unit string, argv ...string) error {
	return s.call(ctx, "start "+unit, func(ctx context.Context, c *dbus.Conn) error {
		_, err := c.StartTransientUnitContext(ctx, unit, "fail", []dbus.Property{
			dbus.PropExecStart(argv, false),
			{Name: "KillMode", Value: godbus.MakeVariant("mixed")},
			{Name: "TimeoutStopUSec", Value: godbus.MakeVariant(uint64(launchedStop.Microseconds()))},
			{Name: "CollectMode", Value: godbus.MakeVariant("inactive-or-failed")},
		}, nil)
		if refusal, ok := errors.AsType[godbus.Error](err); ok && refusal.Name == "org.freedesktop.systemd1.UnitExists" {
			return nil
		}
		return err
	})
}
