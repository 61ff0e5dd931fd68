package postgresservers

import (
	"context"
	"errors"
	"fmt"
	"maps"

	"devctl/internal/kinds/kind"
	"devctl/internal/postgres"
)

// ResetRoles removes from a snapshot of etcd which copies lead, because that may have changed since.
func ResetRoles(snapshot kind.Snapshot) error {
	text, err := snapshot.Value(Key.String())
	if err != nil {
		return err
	}
	values := kind.Values{}
	if err := Key.Decode(values, text); err != nil {
		return err
	}
	roles := map[string]string{}
	for _, s := range Key.In(values).All {
		maps.Copy(roles, postgres.RestoredRoles(s.PostgresServer))
	}
	return snapshot.Replace("^("+postgres.Roles+")$", roles)
}

// UnloggedTables asks the primary of a server for the tables that a restore brings back empty.
func UnloggedTables(ctx context.Context, c kind.Controller, now kind.State, s Server) ([]string, error) {
	address, err := primaryAddress(ctx, c, now, s)
	if err != nil {
		return nil, err
	}
	return s.admin().UnloggedTables(ctx, address)
}

// primaryAddress returns the address of the node on which a server's primary runs now.
func primaryAddress(ctx context.Context, c kind.Controller, now kind.State, s Server) (string, error) {
	if _, err := Observe(ctx, c, now, &s); err != nil {
		return "", fmt.Errorf("find its primary: %w", err)
	}
	primary, leads := s.Primary()
	node, live := now.Node(primary.Node)
	if !leads || !live {
		return "", errors.New("it has no primary")
	}
	return node.Address, nil
}
