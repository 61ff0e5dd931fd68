// Package postgresservers is what controllers do for PostgreSQL servers. They store the servers, create their databases, and report their
// state. A failover needs no controller: they only shorten it.
package postgresservers

import (
	"context"
	"crypto/rand"
	"net/http"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/backup"
	"devctl/internal/base/lists"
	"devctl/internal/base/wake"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/postgres/postgreshost"
	"devctl/internal/kinds/services/containers"
	"devctl/internal/postgres"
)

// Kind is the PostgreSQL servers.
var Kind = kind.Kind{Keeper: newKeeper, Health: kind.Health{Status: status, Conditions: memoryKills}}

// Key contains the servers, with their secrets.
const Key kind.Key[List] = api.KeyRoot + "postgres"

// usedSecret exists from the first server on. From then on, a restore of etcd takes the latest list.
const usedSecret = "postgres"

// Server is a PostgreSQL server with what only controllers may know.
type Server struct {
	api.PostgresServer
	Secret  string `json:"secret"`            // all its passwords follow from it
	Request string `json:"request,omitempty"` // ID of the request that has created it
	// Changing is set until all copies run with the latest settings.
	Changing bool `json:"changing,omitempty"`
	// Yielded is set once the primary's unit may restart, because its clients wait.
	Yielded bool `json:"yielded,omitempty"`
	Findings
}

func (s Server) admin() postgres.Admin {
	return postgres.Admin{Server: s.PostgresServer, Secret: s.Secret}
}

// adminIn returns an admin that also knows the stack's environments.
func (s Server) adminIn(now kind.State) postgres.Admin {
	admin := s.admin()
	admin.Environments = now.Target().Environments
	return admin
}

// LoginSQL returns the statements that set the passwords which the copies and the controllers use.
func (s Server) LoginSQL() string {
	return s.admin().LoginSQL(postgres.Superuser) + s.admin().LoginSQL(postgres.Replicator)
}

// identify gives a new server its ID and its secret.
func (s *Server) identify(now time.Time) {
	s.ID, s.Secret = strings.ToLower(rand.Text()[:8]), rand.Text()
	s.Archive, s.Created = backup.Name(now), now.UTC().Truncate(time.Second)
}

// List contains all servers, as stored in etcd.
type List struct {
	All []Server `json:"all"`
}

// AddTo implements kind.Part.
func (all List) AddTo(f *api.StackFacts) {
	f.Postgres = lists.Map(all.All, func(s Server) api.PostgresServer { return s.PostgresServer })
}

// Primaries returns the nodes of the primaries that have replicas.
func (all List) Primaries() (nodes []string) {
	for _, s := range all.All {
		if primary, leads := s.Primary(); leads && len(s.Copies) > 1 && !s.Deleted {
			nodes = append(nodes, primary.Node)
		}
	}
	return nodes
}

// Find returns the server with a name, unless it is deleted.
func (all List) Find(name string) (*Server, error) {
	if at := slices.IndexFunc(all.All, func(s Server) bool { return s.Name == name && !s.Deleted }); at >= 0 {
		return &all.All[at], nil
	}
	return nil, kind.Refuse(http.StatusNotFound, "`devctl postgres list` shows all.", "there is no PostgreSQL server %.80q", name)
}

// updateServer changes the stored form of a server, unless another one has got its name.
func updateServer(ctx context.Context, store kind.Store, s api.PostgresServer, change func(stored *Server)) error {
	return Key.Update(ctx, store, func(all *List) error {
		stored, err := all.Find(s.Name)
		if err == nil && stored.ID == s.ID {
			change(stored)
		}
		return err
	})
}

// arrange adds the servers and databases that the services of d name, and gives all servers their copies.
func (all *List) arrange(d api.Target, now time.Time) {
	all.AddTo(&d.StackFacts)
	for at, arranged := range postgreshost.Arrange(d) {
		if at < len(all.All) {
			all.All[at].PostgresServer = arranged
			continue
		}
		all.All = append(all.All, Server{PostgresServer: arranged})
		all.All[at].identify(now)
	}
}

// keeper is the part in one controller.
type keeper struct {
	kind.Controller
	lacking wake.Signal // holds a value when a pass has found a server that needs work
	present wake.Signal // the same for any server
	moving  wake.Signal // the same for a server whose primary should move
	opening wake.Signal // the same for a server that only lacks its first database
	mover   *mover
}

func newKeeper(c kind.Controller) kind.Keeper {
	k := keeper{
		Controller: c, mover: new(mover),
		lacking: wake.New(), present: wake.New(), moving: wake.New(), opening: wake.New(),
	}
	return kind.Keeper{
		Key: Key, Secrets: []string{usedSecret}, Wakes: true, Pass: k.pass, Work: k.work, Guard: k.guard,
		Latest: &kind.Latest{Volumes: volumeNames, Dropped: postgres.Roles, Units: `(.*_postgres-.*|postgres-bridge|postgres-backups|database-proxy|services-proxy)\.service`},
		Routes: []kind.Route{
			{Method: http.MethodPost, Path: api.PathPostgres, Role: api.Operator, Changes: kind.NoData, Handle: httpbody.WithJSON(k.post)},
			{Method: http.MethodPut, Path: api.PathPostgres, Role: api.Operator, Changes: containers.NamedInBody(containers.PostgresServer), Handle: httpbody.WithJSON(k.put)},
			{Method: http.MethodGet, Path: api.PathPostgres, Role: api.Operator, Handle: k.get},
			{Method: http.MethodDelete, Path: api.PathPostgres, Role: api.Operator, Changes: containers.NamedInQuery(containers.PostgresServer), Handle: k.WithState(k.delete)},
			{Method: http.MethodPut, Path: api.PathPostgresPrimary, Role: api.Operator, Changes: containers.NamedInBody(containers.PostgresServer), Handle: httpbody.WithJSON(k.switchover)},
			{Method: http.MethodGet, Path: api.PathPostgresPromotion, Role: api.Operator, Handle: k.planPromotion},
			{Method: http.MethodPost, Path: api.PathPostgresPromotion, Role: api.Operator, Changes: containers.NamedInBody(containers.PostgresServer), Handle: httpbody.WithJSON(k.promote)},
			{Method: http.MethodPost, Path: api.PathPostgresPassword, Role: api.Operator, Changes: containers.NamedInQuery(containers.Database), Handle: k.rotate},
		},
	}
}

// Observe reads what the Patronis of a server know, and sets the states of its copies. The stored states are those of
// the last pass, so they lag for some seconds after a switchover.
func Observe(ctx context.Context, c kind.Controller, now kind.State, s *Server) (postgres.Cluster, error) {
	values, err := c.List(ctx, postgres.Keys(s.PostgresServer))
	if err != nil {
		return postgres.Cluster{}, err
	}
	cluster := postgres.ReadCluster(values)
	s.Copies = slices.Clone(s.Copies) // callers share the state
	for i, one := range s.Copies {
		state, unit := cluster.State(one.Number), now.Units[one.Node][postgres.UnitName(s.PostgresServer, one.Number)]
		node, _ := now.Node(one.Node)
		waitsToStop := node.System.Stopping && unit.Sub == "running" // until the handover has ended
		switch {                                                     // Patroni's last report outlives its copy by some seconds
		case !now.Live(one.Node), unit.Failed():
			state = api.CopyDown
		case !unit.Serves() && !waitsToStop && state != api.CopyDown:
			state = api.CopySyncing
		}
		s.Copies[i].State = state
		s.Copies[i].DiskFull = node.HasFullDisk()
	}
	return cluster, nil
}
