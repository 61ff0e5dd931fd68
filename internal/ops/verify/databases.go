package verify

import (
	"context"
	"fmt"

	"devctl/internal/ops"
)

// database is a server of the stack's users.
type database struct {
	title string // its product and name
	key   string // in portCidrs
	port  int
	show  string // the command that says more
	// write changes none of the users' data, and leaves nothing.
	write func(context.Context) error
}

// databases writes to each database server through the endpoint.
func (t Trial) databases(ctx context.Context) (string, error) {
	keyStores, err := t.keyStores(ctx)
	if err != nil {
		return "", ops.WithNext(err, "%s shows more", "status")
	}
	servers := append(t.tableStores(), keyStores...)
	if len(servers) == 0 {
		return "", skipped("the stack has no database server")
	}
	var writes []func() error
	closed := map[string]bool{}
	for _, db := range servers {
		if _, known := closed[db.key]; !known {
			closed[db.key] = t.databasesClosed(ctx, db.key, db.port)
		}
		if !closed[db.key] {
			writes = append(writes, func() error { return db.try(ctx) })
		}
	}
	if len(writes) == 0 {
		return "", errClosed
	}
	detail := "wrote to " + ops.Count(len(writes), "server", "servers")
	if len(writes) < len(servers) {
		detail += fmt.Sprintf("; %d more %s", len(servers)-len(writes), errClosed)
	}
	return detail, tryAll(writes)
}

func (db database) try(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	if err := db.write(ctx); err != nil {
		return ops.WithNext(fmt.Errorf("write to %s: %w", db.title, err), "%s shows more", db.show)
	}
	return nil
}
