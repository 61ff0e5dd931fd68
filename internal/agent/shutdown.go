package agent

import (
	"context"
	"encoding/json"
	"maps"
	"time"

	"github.com/coreos/go-systemd/v22/dbus"
	godbus "github.com/godbus/dbus/v5"

	"devctl/api"
	"devctl/internal/agent/stoporder"
	"devctl/internal/kinds/kind"
	"devctl/units"
)

// How long a shutdown waits for the services before everything stops at once.
const (
	// serverStopTime is less than a maintenance waits for its server. systemd forces a reboot after 30 minutes.
	serverStopTime = 15 * time.Minute
	// machineStopTime leaves databases one of the five minutes after which a machine is turned off.
	machineStopTime = 4 * time.Minute
)

// waitsWithAllUnits reports whether all units of a node outlast its services in a shutdown. Other nodes only keep their databases and
// proxies. Their agent and the endpoint leave at once, so that other workers take over.
func waitsWithAllUnits(n kind.Node) bool { return n.Platform.Facts().Installed || n.Identity.Works }

// orderShutdown starts the unit that stops the services in a shutdown, while the units that they need wait for it.
func (s *systemd) orderShutdown(ctx context.Context, n kind.Node) error {
	limit := machineStopTime
	if n.Platform.Facts().Installed {
		limit = serverStopTime
	}

	stop := dbus.PropExecStart([]string{api.Daemon, "stop-services"}, false)
	stop.Name = "ExecStop"
	properties := []dbus.Property{
		dbus.PropDescription("Stop services before their databases"),
		dbus.PropType("oneshot"),
		dbus.PropRemainAfterExit(true),
		dbus.PropBefore(units.HandoverName),
		stop,
		timeProperty("TimeoutStopUSec", limit),
		{Name: "SyslogIdentifier", Value: godbus.MakeVariant("devctl-shutdown")},
	}
	if waitsWithAllUnits(n) {
		properties = append(properties, dbus.PropAfter("multi-user.target"))
	}

	// It comes after all instances, but must not wait for their starts: one of them may never become healthy.
	return s.startTransientIn(ctx, "ignore-dependencies", units.ShutdownName, []string{"/bin/true"}, properties...)
}

// saveStopOrder tells that unit what the assignments depend on. order keeps earlier services, because one that has just moved away
// may still run here.
func saveStopOrder(order stoporder.Order, assigned map[string]api.Assignment) error {
	maps.Copy(order, stoporder.Of(assigned))
	text, err := json.Marshal(order)
	if err != nil {
		return err
	}
	return writeFile(api.File{Path: stoporder.File, Mode: 0o600, Content: string(text)})
}
