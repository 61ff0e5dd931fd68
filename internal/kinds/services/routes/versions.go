package routes

import (
	"fmt"
	"slices"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/units"
)

// serverName returns the name that the proxy has for a port of an instance.
func serverName(service string, number int, node string, port int) string {
	return fmt.Sprintf("%s-%d-%s-%d", service, number, node, port)
}

// outdatedServers returns the names of the servers behind hosts that still run an earlier version of their service.
func outdatedServers(d api.Target, current []api.Assignment, wanted []kind.Unit) map[string]bool {
	successors := map[[2]string]api.Assignment{} // by node and unit
	for _, u := range wanted {
		successors[[2]string{u.Node, u.Unit}] = u.Assignment
	}
	isOutdated := func(a api.Assignment) bool {
		if next, stays := successors[[2]string{a.Node, a.Unit}]; stays {
			return a.Text != next.Text || !slices.Equal(a.Files, next.Files) || slices.Contains(d.Replacing, a.Unit)
		}
		s := d.Service(a.Service) // an instance that only moves has the name of the wanted version
		return s != nil && a.Unit != units.InstanceName(s.OfInstance(a.Instance.Number), a.Instance.Number)
	}
	out := map[string]bool{}
	for _, a := range current {
		if a.Instance == nil || len(a.Instance.SitePorts) == 0 || !isOutdated(a) {
			continue
		}
		for _, port := range a.Instance.Ports {
			out[serverName(a.Service, a.Instance.Number, a.Node, port)] = true
		}
	}
	return out
}
