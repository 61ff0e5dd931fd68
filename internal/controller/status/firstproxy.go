package status

import (
	"slices"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/controller/state"
	"devctl/units"
)

// withoutFirstProxy leaves out that no proxy serves, as long as it starts for the first services with outside clients.
// No visitor has lost anything then, and the conditions of its unit show the progress.
func withoutFirstProxy(cluster state.State, all api.Conditions) api.Conditions {
	if cluster.Worked != nil && slices.ContainsFunc(cluster.Worked.Services, api.Service.IsPublic) {
		return all
	}
	for _, reported := range cluster.Units {
		if reported[units.ServicesProxyName].Failed() {
			return all
		}
	}
	return lists.Filter(all, func(c api.Condition) bool { return c.Code != api.CodeProxyDown })
}
