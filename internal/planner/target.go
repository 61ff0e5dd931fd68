package planner

import (
	"slices"

	"devctl/api"
)

// NewTarget returns what should run, with every expected node and the services of environments. The controllers and all
// previews plan from its result. now is what the controllers know, whose own deployment does not count.
func NewTarget(wish api.Deployment, now api.Assigned) api.Target {
	d := Expected(wish.WithSpares(now.Spares).With(now.StackFacts), now.Live, now.Silent, now.Assignments)
	if len(d.Environments) > 0 {
		d = d.WithEnvironments()
		d.Services = withStops(d)
	}

	for _, n := range d.Nodes {
		away := slices.Contains(d.Lost, n.Name) || slices.Contains(d.Unjoined, n.Name)
		if away && d.RunsInstances(n) {
			d.Silent = append(d.Silent, n.Name)
		}
	}
	return d
}
