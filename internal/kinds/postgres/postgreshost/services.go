package postgreshost

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/postgres"
)

// URLVariable is the variable with which a service finds its database.
const URLVariable = "DATABASE_URL"

// jdbcVariable has the URL in the form that JDBC needs.
const jdbcVariable = "JDBC_DATABASE_URL"

// Offered are the variables to which a service's own ones can refer.
var Offered = []string{URLVariable, jdbcVariable, "PGHOST", "PGPORT", "PGDATABASE", "PGUSER", "PGPASSWORD", "PGSSLMODE"}

// nodeTrust names a file with CAs that Node.js trusts in addition to its own.
const nodeTrust = "NODE_EXTRA_CA_CERTS"

// authorities is the stack's CA in a container. It comes from the machine, so it follows `ca rotate` and `recover`.
var authorities = api.File{Path: "/etc/devctl/stack-ca.crt", Mode: 0o444, Content: api.Authorities}

// Connect returns the services of d with the variables for their databases. A service neither starts nor changes before its
// database exists.
func Connect(d api.Target) []api.Service {
	out := slices.Clone(d.Services)
	for i, service := range out {
		if service.Postgres == "" {
			continue
		}
		name, database := api.SplitPostgres(service.Postgres)
		at := slices.IndexFunc(d.Postgres, func(s api.PostgresServer) bool { return s.Name == name && !s.Deleted })
		if at >= 0 {
			provided := variables(d.Postgres[at], d.Endpoint.Address, database)
			addForOtherClients(provided, service)
			service.Files = append(slices.Clip(service.Files), authorities)
			service = kind.Expand(service, provided)
			maps.Copy(provided, service.Environment)
			service.Environment = provided
			out[i] = service
		}
		if at < 0 || !d.Postgres[at].HasDatabase(database) { // its creation is like a task that has not ended
			out[i].DependsOn = append(slices.Clip(service.DependsOn), api.Dependency{Service: api.PostgresServer{Name: name}.Service(), Ended: true})
		}
	}
	return out
}

// FilesOf returns the files that a service has in one of its units: its own, and what Connect has added.
func FilesOf(s api.Service, a api.Assignment) []api.File {
	if slices.ContainsFunc(a.Files, func(f api.File) bool { return f.Content == authorities.Content }) {
		return append(slices.Clip(s.Files), authorities)
	}
	return s.Files
}

// addForOtherClients adds to the result of variables. JDBC has its own kind of URL, and pg for Node.js always verifies
// the certificate.
func addForOtherClients(env map[string]string, s api.Service) {
	env[jdbcVariable] = jdbcURL(env)
	env[nodeTrust] = authorities.Path
	if _, own := s.Environment[nodeTrust]; own { // it only takes one file
		env[URLVariable] += "&sslrootcert=" + authorities.Path
	}
}

func jdbcURL(env map[string]string) string {
	return fmt.Sprintf("jdbc:postgresql://%s:%s/%s?user=%s&password=%s&sslmode=require",
		env["PGHOST"], env["PGPORT"], env["PGDATABASE"], env["PGUSER"], env["PGPASSWORD"])
}

// variables returns the URL, and its parts as PostgreSQL's own clients read them.
func variables(s api.PostgresServer, endpoint, database string) map[string]string {
	password := postgres.Placeholder(s, database)
	return map[string]string{
		URLVariable: s.URL(endpoint, database, password),
		"PGHOST":    endpoint, "PGPORT": strconv.Itoa(s.Port), "PGDATABASE": database, "PGUSER": database, "PGPASSWORD": password, "PGSSLMODE": "require",
	}
}
