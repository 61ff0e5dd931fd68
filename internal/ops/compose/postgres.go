package compose

import (
	"github.com/compose-spec/compose-go/v2/types"

	"devctl/api"
	"devctl/internal/kinds/postgres/postgreshost"
	"devctl/stacks"
)

// postgres checks the name of a service's database.
func (l *reader) postgres(path string, s types.ServiceConfig, name string) string {
	if err := api.CheckPostgres(name); err != nil {
		l.report(path, "must be SERVER or SERVER/DATABASE: %s", err)
	}
	l.refuseOwnURL(path, s, postgreshost.URLVariable)
	return name
}

// WithServices returns a copy of the spec that knows its services, if this machine can read their files. Some need images of devctl.
func WithServices(spec stacks.Spec, env []string) *stacks.Spec {
	all, _ := Load(&spec, env, &Vault{Offline: true, StackUnknown: true}) // other steps report mistakes
	publish(&spec, all)
	return &spec
}
