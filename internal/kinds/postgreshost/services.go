package postgreshost

import (
	"maps"
	"slices"
	"strconv"

	"devctl/api"
	"devctl/internal/postgres"
)

// URLVariable is the variable with which a service finds its database.
const URLVariable = "DATABASE_URL"

// Connect returns the services of d with the variables for their databases. A service neither starts nor changes before its
// database exists.
func Connect(d api.Deployment) []api.Service {
	out := slices.Clone(d.Services)
	for i, service := range out {
		if service.Postgres == "" {
			continue
		}
		name, database := api.SplitPostgres(service.Postgres)
		at := slices.IndexFunc(d.Postgres, func(s api.PostgresServer) bool { return s.Name == name && !s.Deleted })
		if at >= 0 {
			out[i].Environment = variables(d.Postgres[at], d.Endpoint.Address, database)
			maps.Copy(out[i].Environment, service.Environment)
		}
		if at < 0 || !d.Postgres[at].HasDatabase(database) { // its creation is like a task that has not ended
			out[i].DependsOn = append(slices.Clip(service.DependsOn), api.Dependency{Service: api.PostgresServer{Name: name}.Service(), Ended: true})
		}
	}
	return out
}

// variables returns the URL, and its parts as PostgreSQL's own clients read them.
func variables(s api.PostgresServer, endpoint, database string) map[string]string {
	password := postgres.Placeholder(s, database)
	return map[string]string{
		URLVariable: s.URL(endpoint, database, password),
		"PGHOST":    endpoint, "PGPORT": strconv.Itoa(s.Port), "PGDATABASE": database, "PGUSER": database, "PGPASSWORD": password, "PGSSLMODE": "require",
	}
}
