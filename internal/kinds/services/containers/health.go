package containers

import (
	"slices"

	"devctl/api"
	"devctl/internal/kinds/kind"
)

// stalledChecks returns the services whose health check a node can no longer run. They would seem healthy for good.
func stalledChecks(s kind.State) (out api.Conditions) {
	for _, n := range s.Nodes {
		if len(n.StalledChecks) == 0 {
			continue
		}

		var services []string
		for _, a := range s.Assignments {
			if a.Node == n.Name && slices.Contains(n.StalledChecks, a.Unit) && !slices.Contains(services, a.Service) {
				services = append(services, a.Service)
			}
		}
		for _, service := range services {
			c := api.CodeCheckStalled.Of(service, "the health check of %s no longer runs on %s, so a failure would go unnoticed", service, n.Name)
			out = append(out, c.On(n.Name).WithNext("see why: devctl logs %s", service))
		}
	}
	return out
}
