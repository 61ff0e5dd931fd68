package drafts

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/base/yamledit"
)

// Database is a service of an app that a managed database can replace.
type Database struct {
	Service string
	Key     string // of x-devctl
	Clients []Client
}

// Client is a service that uses a Database.
type Client struct {
	Service   string
	Waits     bool              // it has the database under depends_on
	Variables map[string]string // the new values of those with its URL
}

// Replaceable returns the names of the app's Databases. A part has none if the stack's override file exists.
func (a App) Replaceable(stack string) (names []string) {
	for _, part := range a.Parts {
		if _, err := os.Stat(part.overrideFile(stack)); err != nil {
			names = append(names, lists.Map(part.Databases, func(db Database) string { return db.Service })...)
		}
	}
	return lists.Union(names)
}

// withManaged returns an app in which managed databases replace these services.
func (a App) withManaged(services []string, stack string) (App, error) {
	choices := a.Replaceable(stack)
	if others := lists.Without(services, choices); len(others) > 0 {
		return a, fmt.Errorf("devctl cannot replace the service %.80q by itself (it can replace: %s): `devctl docs databases` shows the steps",
			others[0], cmp.Or(strings.Join(choices, ", "), "none"))
	}

	a.Parts = slices.Clone(a.Parts)
	for i, part := range a.Parts {
		a.Parts[i].managed = lists.Filter(part.Databases, func(db Database) bool { return slices.Contains(services, db.Service) })
		for _, db := range a.Parts[i].managed {
			a.Postgres = a.Postgres || db.Key == "postgres"
			a.Servers = a.Servers || db.Key != "postgres"
		}
	}
	return a, nil
}

// replace adds to an override file what removes the service, and gives its clients a managed server with its name.
func (db Database) replace(root *yaml.Node, project string) {
	name := strings.TrimPrefix(project+"-"+db.Service, "-")
	if api.CheckPostgres(name) != nil { // such as "postgres"
		name = strings.TrimPrefix(project+"-app", "-")
	}

	reset := yaml.Node{Kind: yaml.ScalarNode, Tag: "!reset", Value: "null"}
	for _, c := range db.Clients {
		service := yamledit.Entry(root, "services", c.Service)
		yamledit.Set(yamledit.Entry(service, "x-devctl", db.Key), name)
		if c.Waits {
			*yamledit.Entry(service, "depends_on", db.Service) = reset
		}
		for _, variable := range slices.Sorted(maps.Keys(c.Variables)) {
			yamledit.Set(yamledit.Entry(service, "environment", variable), c.Variables[variable])
		}
	}
	*yamledit.Entry(root, "services", db.Service) = reset
}
