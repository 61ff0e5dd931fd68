package environments

import (
	"context"
	"errors"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/postgres/postgresservers"
)

// database is one that an environment has on a server of the stack.
type database struct {
	server postgresservers.Server
	name   string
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
	for {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-k.due:
		}
		if err := dropDatabases(ctx, l); err != nil && ctx.Err() == nil {
			l.Log.Warn("cannot delete the database of an environment, retrying", "error", err)
		}
	}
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
