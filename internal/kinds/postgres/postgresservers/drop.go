package postgresservers

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"devctl/api"
	"devctl/internal/kinds/kind"
)

// Drop deletes a database that no service names, with its user and its password. It does nothing while the server has no
// primary, or while the database is still being created.
func Drop(ctx context.Context, l kind.Leader, now kind.State, s Server, database string) error {
	primary, leads := s.Primary()
	node, live := now.Node(primary.Node)
	if !leads || !live || !s.HasDatabase(database) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, workTimeout)
	defer cancel()
	if err := s.admin().DropDatabase(ctx, node.Address, database); err != nil {
		return fmt.Errorf("delete database %s: %w", database, err)
	}
	err := Key.Update(ctx, l.Store, func(all *List) error {
		stored, err := all.Find(s.Name)
		if err == nil {
			stored.Databases = slices.DeleteFunc(stored.Databases, func(db api.PostgresDatabase) bool { return db.Name == database })
		}
		return err
	})
	if err != nil {
		return err
	}
	return errors.Join(l.Store.Put(ctx, secretKeys(s)+database, nil), l.Forget(ctx, secretKeys(s)+database+"."))
}
