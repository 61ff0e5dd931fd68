// Package postgresbackups archives PostgreSQL servers, and restores them to a point in time.
//
// Each copy's pgBackRest writes into an outbox in its volume. The leading controller fetches the files, encrypts them, and adds them to
// the place for backups. So nodes with data have neither the key nor access to backups. A restore takes the same way back.
package postgresbackups

import (
	"net/http"
	"slices"

	"devctl/api"
	"devctl/internal/base/wake"
	"devctl/internal/kinds/backups/nodejob"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/postgres/postgreshost"
	"devctl/internal/kinds/services/containers"
	"devctl/units"
)

// Kind runs a small server on each node with a copy of a PostgreSQL server.
var Kind = kind.Kind{
	Units:    servers,
	Keeper:   newKeeper,
	Spec:     kind.Spec{Ports: ports},
	Rollout:  kind.Rollout{Independent: func(service string) bool { return service == api.ServicePostgresBackups }},
	Health:   kind.Health{Conditions: conditions},
	Commands: []kind.Command{{Use: "serve-postgres-backups ADDRESS", Help: "back up and restore PostgreSQL for the controllers (nodes with volumes)", Run: serve}},
}

func ports(d api.Deployment) []kind.Port {
	if !postgreshost.Wanted(d) && !postgreshost.On(d) {
		return nil
	}
	return nodejob.Ports(d, "postgres-backups", api.PostgresBackupsPort, "the backups of PostgreSQL")
}

func servers(d api.Target, _ []api.Assignment) (out []kind.Unit) {
	if !postgreshost.On(d.Deployment) {
		return nil
	}
	for _, n := range d.VolumeNodes() {
		if slices.ContainsFunc(d.Postgres, func(s api.PostgresServer) bool { _, here := s.CopyOn(n.Name); return here }) {
			unit := units.PostgresBackups(n.Address)
			a := api.Assignment{Node: n.Name, Unit: unit.Name, Text: unit.Text, Service: api.ServicePostgresBackups}
			out = append(out, kind.Unit{Assignment: a, Reason: "backs up the node's members of PostgreSQL"})
		}
	}
	return out
}

// keeper answers the requests to one controller.
type keeper struct {
	kind.Controller
	due wake.Signal // holds one value when there are servers to archive
}

func newKeeper(c kind.Controller) kind.Keeper {
	k := keeper{c, wake.New()}
	return kind.Keeper{
		Key: key, Work: k.work,
		Pass: kind.WakeIf(k.due, func(s kind.State) bool { return len(running(s)) > 0 }),
		Routes: []kind.Route{
			{Method: http.MethodGet, Path: api.PathPostgresRanges, Role: api.Viewer, Handle: k.WithState(k.getRanges)},
			{Method: http.MethodGet, Path: api.PathPostgresUnlogged, Role: api.Admin, Handle: k.getUnlogged},
			{Method: http.MethodPost, Path: api.PathPostgresMark, Role: api.Operator, Changes: kind.NoData, Handle: k.postMark},
			{Method: http.MethodGet, Path: api.PathPostgresBase, Role: api.Admin, Handle: k.getBase},
			{Method: http.MethodPost, Path: api.PathPostgresRestore, Role: api.Admin, Stream: true, Changes: containers.NamedInBody(containers.PostgresServer), Handle: k.postRestore},
		},
	}
}
