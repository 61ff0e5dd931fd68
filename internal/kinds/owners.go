package kinds

import (
	"slices"

	"devctl/api"
	"devctl/internal/api/owner"
	"devctl/internal/kinds/services/containers"
)

// Reserved returns what an owner would take from another one that may still roll back to the services that worked.
func Reserved(who owner.Owner, d api.Target, worked []api.Service) []string {
	return containers.Reserved(who, d, worked)
}

// HasData reports whether the stack has a volume, a database or a Redis server of a service. The service need not run.
func HasData(d api.Target, s api.Service) bool {
	isUsed := func(set containers.DataSet) bool { return set.IsUsedBy(s) }
	return slices.ContainsFunc(containers.DataSets(d.StackFacts, nil, nil), isUsed)
}
