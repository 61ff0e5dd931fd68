// Package stoporder decides in which order the services of a node stop in a shutdown.
//
// systemd's own order between units would also hold for their starts. A boot would be slower, and the deploy of one service would
// wait for another.
package stoporder

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/jsonfile"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
	"devctl/units"
)

// File has the Order of a node. Its agent writes it.
const File = "/run/devctl/stop-order.json"

// Order has the services of a node, by name.
type Order map[string]Service

// Service is what decides when a service stops.
type Service struct {
	DependsOn []string `json:"dependsOn,omitempty"`
	HasVolume bool     `json:"hasVolume,omitempty"`
}

// Of returns the order for the assignments of a node.
func Of(assigned map[string]api.Assignment) Order {
	order := Order{}
	for unit, a := range assigned {
		if a.Instance == nil || !ofUser(unit) {
			continue
		}

		name, _ := units.InstanceOf(unit)
		s := order[name] // two versions may run
		s.DependsOn = lists.Union(s.DependsOn, lists.Map(a.After, func(on api.Dependency) string { return on.Service }))
		s.HasVolume = s.HasVolume || len(a.Instance.Volumes) > 0
		order[name] = s
	}
	return order
}

// ofUser reports whether a unit runs a service or a task from a Compose file.
func ofUser(unit string) bool { return units.IsFromCompose(unit) || units.IsRun(unit) }

// Steps returns instances in groups that stop one after another. The members of managed databases are last.
func (o Order) Steps(running []string) (steps [][]string) {
	left := lists.Filter(running, api.IsInstance)
	for len(left) > 0 {
		needed := func(unit string) bool {
			return slices.ContainsFunc(left, func(client string) bool { return o.needs(client, unit) })
		}
		later := lists.Filter(left, needed)
		if len(later) == len(left) { // two versions have opposite dependencies
			later = lists.Filter(left, func(unit string) bool { return !ofUser(unit) })
		}

		steps = append(steps, lists.Filter(left, func(unit string) bool { return !slices.Contains(later, unit) }))
		left = later
	}
	return steps
}

// needs reports whether one unit may need another until it has stopped.
func (o Order) needs(clientUnit, serverUnit string) bool {
	if !ofUser(clientUnit) || !ofUser(serverUnit) {
		return ofUser(clientUnit)
	}

	client, _ := units.InstanceOf(clientUnit)
	server, _ := units.InstanceOf(serverUnit)
	return slices.Contains(o[client].DependsOn, server) || o[server].isStore() && !o[client].isStore()
}

// isStore reports whether a service looks like a database, which others often use without depends_on.
func (s Service) isStore() bool { return s.HasVolume && len(s.DependsOn) == 0 }

// StopServices stops the services and the databases of a node that shuts down. It does nothing at other times.
func StopServices(ctx context.Context, c kind.Call) error {
	if stopping, err := c.ShutsDown(ctx); !stopping {
		return err
	}

	var order Order
	if err := jsonfile.Read(File, &order); err != nil && !errors.Is(err, fs.ErrNotExist) {
		c.Log.Warn("cannot read the order of the services, stopping all at once", "error", err)
	}
	table, err := c.Output(ctx, "systemctl", "list-units", "--plain", "--no-legend", "--full", api.InstancePrefix+"*.service")
	if err != nil {
		return fmt.Errorf("list the services: %w", err)
	}
	var running []string
	for row := range strings.Lines(table) {
		unit, _, _ := strings.Cut(row, " ")
		if _, err := os.Stat(units.Config(unit)); err == nil { // the owner of a server may use the prefix too
			running = append(running, unit)
		}
	}

	for _, step := range order.Steps(running) {
		// Their jobs exist already, and wait for the unit of this command. This mode ends that wait.
		args := append([]string{"stop", "--job-mode=ignore-dependencies"}, step...)
		if _, err := c.Output(ctx, "systemctl", args...); err != nil {
			c.Log.Warn("cannot stop some services, continuing with the next", "error", err)
		}
	}
	return nil
}
