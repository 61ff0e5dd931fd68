package kinds

import (
	"maps"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/api/owner"
	"devctl/internal/kinds/services/containers"
)

// Reserved returns what an owner would take from another one that may still roll back to the services that worked.
func Reserved(who owner.Owner, d api.Deployment, worked []api.Service) []string {
	return containers.Reserved(who, d, worked)
}

// HasData reports whether the stack has a volume, a database or a Redis server of a service. The service need not run.
func HasData(d api.Deployment, s api.Service) bool {
	volumes := slices.Collect(maps.Keys(d.Volumes))
	exists := func(v api.Volume) bool {
		is := func(name string) bool { return name == v.Name || v.PerInstance && strings.HasPrefix(name, v.Name) }
		return slices.ContainsFunc(volumes, is) || d.Folders.Named(v.Name).Name != ""
	}
	server, database := api.SplitPostgres(s.Postgres)
	hasDatabase := func(p api.PostgresServer) bool {
		named := func(one api.PostgresDatabase) bool { return one.Name == database }
		return p.Name == server && slices.ContainsFunc(p.Databases, named)
	}
	isServer := func(r api.RedisServer) bool { return r.Name == s.Server }
	return slices.ContainsFunc(s.Stored(), exists) || slices.ContainsFunc(d.Postgres, hasDatabase) ||
		slices.ContainsFunc(d.Servers, isServer)
}
