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
	return s.startTransient(ctx, unit, argv,
		dbus.Property{Name: "KillMode", Value: godbus.MakeVariant("mixed")},
		timeProperty("TimeoutStopUSec", launchedStop),
	)
}

// startTransient runs a program in a unit without a file, unless that unit still runs. argv must not have a script: systemd 252
// garbles characters such as ; when it reloads.
func (s *systemd) startTransient(ctx context.Context, unit string, argv []string, properties ...dbus.Property) error {
	return s.startTransientIn(ctx, "fail", unit, argv, properties...)
}

// startTransientIn is startTransient with a job mode of systemd.
func (s *systemd) startTransientIn(ctx context.Context, mode, unit string, argv []string, properties ...dbus.Property) error {
	properties = append(properties,
		dbus.PropExecStart(argv, false),
		dbus.Property{Name: "CollectMode", Value: godbus.MakeVariant("inactive-or-failed")},
	)
	return s.call(ctx, "start "+unit, func(ctx context.Context, c *dbus.Conn) error {
		_, err := c.StartTransientUnitContext(ctx, unit, mode, properties, nil)
		if refusal, ok := errors.AsType[godbus.Error](err); ok && refusal.Name == "org.freedesktop.systemd1.UnitExists" {
			return nil
		}
		return err
	})
}

func timeProperty(name string, value time.Duration) dbus.Property {
	return dbus.Property{Name: name, Value: godbus.MakeVariant(uint64(value.Microseconds()))}
}
