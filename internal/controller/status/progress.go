package status

import (
	"devctl/api"
	"devctl/internal/controller/state"
	"devctl/internal/planner"
)

// addProgress adds how far the latest version of each service is. ops are what is left to do.
func addProgress(services []api.ServiceStatus, s state.State, ops []planner.Operation) {
	byName := map[string]*api.ServiceStatus{}
	for i := range services {
		byName[services[i].Name] = &services[i]
	}
	outdated := map[[2]string]bool{}
	for _, op := range ops {
		outdated[[2]string{op.Assignment.Node, op.Assignment.Unit}] = !op.Notes()
	}
	for _, a := range s.Assignments {
		service, u := byName[a.Service], s.Units[a.Node][a.Unit]
		switch {
		case service == nil, a.Retires(), u.Hash != a.Hash:
		case outdated[[2]string{a.Node, a.Unit}]:
			if u.Ready() && !a.Once() {
				service.Outdated++
			}
		case u.Ready() && u.Cause == "" && !a.Once():
		case service.Pending == nil, service.Pending.Ready():
			service.Pending = &u
		}
	}
}
