package ops

import (
	"cmp"

	"devctl/api"
	"devctl/internal/kinds/services/containers"
	"devctl/internal/ops/compose"
	"devctl/stacks"
)

// CheckNewSize refuses a spec that is too large for a new stack.
func CheckNewSize(spec *stacks.Spec, services []compose.Service) error {
	want := api.Deployment{Workers: &api.ElasticWorkers{Min: spec.Nodes.Worker.Min}}
	for _, s := range services {
		want.Services = append(want.Services, s.Service)
	}
	return checkGrowth(spec, nil, want)
}

// checkGrowth refuses a deployment that is above a limit, and larger than the running one, which may be nil.
func checkGrowth(spec *stacks.Spec, running *api.Deployment, want api.Deployment) error {
	return cmp.Or(spec.CheckSize(running), WithNext(containers.CheckCounts(running, want), "docs/reference/limits.md lists the limits"))
}
