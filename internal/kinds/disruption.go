package kinds

import (
	"devctl/api"
	"devctl/internal/kinds/maintenance/disruption"
	"devctl/internal/kinds/maintenance/patching"
)

// Objections says why an update or scaling may not take these nodes down now.
func Objections(st api.Status, nodes ...api.Identity) []string {
	return disruption.Stack{Status: st, Needs: Needs}.Objections(disruption.Update, nodes...)
}

// Primaries returns the databases whose primary should leave a node before it goes down.
func Primaries(d api.Deployment, current []api.Assignment, node api.Identity) []string {
	return patching.Primaries(d, current, node)
}
