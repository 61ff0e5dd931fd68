package monitoring

import (
	"slices"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/web/balancer"
)

// copies is how many workers run the programs.
const copies = 2

func place(d api.Target, current []api.Assignment) (out []kind.Unit) {
	if !on(d.Deployment) {
		return nil
	}
	all := hosts(d, current)
	for _, n := range all {
		h := host{Identity: n, d: d, all: all}
		out = append(out, h.alertmanager(), h.prometheus())
	}
	return out
}

// hosts returns the workers that run the programs. A move loses the samples, so they only move to get a zone of their own, or to
// leave a worker that is about to end. New ones go to load balancers, which stay when the workers shrink.
func hosts(d api.Target, current []api.Assignment) []api.Identity {
	runs := map[string]bool{}
	for _, a := range current {
		runs[a.Node] = runs[a.Node] || ours(a)
	}
	workers, balancers := kind.Group(d.Regular(d.Nodes), api.RoleWorker), balancer.Nodes(d, current)
	var chosen []api.Identity
	rank := func(n api.Identity) []int {
		return []int{
			kind.Bit(slices.Contains(chosen, n)),
			kind.Bit(d.Workers != nil && slices.Contains(d.Drained, n.Name)),
			kind.Bit(slices.ContainsFunc(chosen, func(o api.Identity) bool { return o.Zone == n.Zone })),
			kind.Bit(!runs[n.Name]),
			kind.Bit(!slices.Contains(balancers, n)),
		}
	}
	for range min(copies, len(workers)) {
		chosen = append(chosen, kind.Best(workers, rank))
	}
	return slices.DeleteFunc(workers, func(n api.Identity) bool { return !slices.Contains(chosen, n) })
}
