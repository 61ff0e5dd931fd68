package guard

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/ops"
)

// checkDatabasesStay refuses to give up servers that have the last good copy of a database. The deployment's own checks
// cover volumes, but expect a node with the same name to have the same database.
func checkDatabasesStay(ctx context.Context, s ops.Stack, leaving []string) error {
	what := "give up " + strings.Join(leaving, ", ") + ", nothing was changed"
	st, err := s.Status(ctx)
	if err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	goes := func(c api.PostgresCopy) bool { return slices.Contains(leaving, c.Node) }
	remains := func(c api.PostgresCopy) bool { return c.InSync() && !goes(c) }
	for _, server := range st.Postgres {
		if !server.Deleted && slices.ContainsFunc(server.Copies, goes) && !slices.ContainsFunc(server.Copies, remains) {
			return ops.WithNext(fmt.Errorf("%s: PostgreSQL server %s has no other member in sync", what, server.Name),
				"%s adds members; if the data is lost, run %s, and restore it later",
				"postgres update "+server.Name+" --replicas 2", "postgres delete "+server.Name)
		}
	}
	return nil
}
