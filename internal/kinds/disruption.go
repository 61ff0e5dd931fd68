package kinds

import (
	"devctl/api"
	"devctl/internal/kinds/watch/patching"
	"devctl/internal/kinds/watch/steady"
)

// Objections says why an update or scaling may not take these nodes down now.
func Objections(st api.Status, nodes ...api.Identity) []string {
	return steady.Stack{Status: st, Needs: Needs}.Objections(steady.Update, nodes...)
}

// Primaries returns the databases whose primary should leave a node before it goes down.
func Primaries(d api.Deployment, current []api.Assignment, node api.Identity) []string {
	return patching.Primaries(d, current, node)
}
