package environments

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/postgres/postgresservers"
)

// database is one that an environment has on a server of the stack.
type database struct {
	server postgresservers.Server
	name   string
}

// awaited says what the removal of its environment waits for.
func (db database) awaited() string {
	return "PostgreSQL server " + db.server.Name + " to delete database " + db.name
}

// isolateDatabase gives a service its own database on the same server.
func isolateDatabase(e api.Environment, s *api.Service) {
	if s.Postgres != "" {
		server, name := api.SplitPostgres(s.Postgres)
		s.Postgres = server + "/" + shorten(e.Scope()+name)
	}
}

// ownsDatabase reports whether the database of a service is deleted with an environment.
func ownsDatabase(e api.Environment, s api.Service) bool {
	_, name := api.SplitPostgres(s.Postgres)
	return e.Owns(name)
}

func databasesOf(e api.Environment, now kind.State) (out []database) {
	for _, server := range postgresservers.Key.In(now.Values).All {
		for _, db := range server.Databases {
			if !server.Deleted && db.Name != server.Name && e.Owns(db.Name) {
				out = append(out, database{server, db.Name})
			}
		}
	}
	return out
}

// work deletes the databases of removed environments until ctx ends.
func (k keeper) work(ctx context.Context, l kind.Leader) error {
	return k.due.Serve(ctx, func() {
		if err := dropDatabases(ctx, l); err != nil && ctx.Err() == nil {
			l.Log.Warn("cannot delete the database of an environment, retrying", "error", err)
		}
	})
}

func dropDatabases(ctx context.Context, l kind.Leader) error {
	now, err := l.Look(ctx)
	if err != nil {
		return err
	}
	for _, e := range Key.In(now.Values) {
		if _, runs := instanceOf(e, now.Assignments); runs || !e.Removing {
			continue
		}
		for _, db := range databasesOf(e, now) {
			err = errors.Join(err, postgresservers.Drop(ctx, l, now, db.server, db.name))
		}
	}
	return err
}

// CheckServers refuses services whose PostgreSQL server does not exist. A new server would outlive the environment.
func CheckServers(d api.Target, services []api.Service) error {
	for _, s := range services {
		name, _ := api.SplitPostgres(s.Postgres)
		exists := slices.ContainsFunc(d.Postgres, func(p api.PostgresServer) bool { return p.Name == name && !p.Deleted })
		if name != "" && !exists {
			return kind.Refuse(http.StatusConflict, fmt.Sprintf("`devctl postgres create %s` creates it.", name),
				"service %s needs PostgreSQL server %s, which the stack does not have", s.Name, name)
		}
	}
	return nil
}
