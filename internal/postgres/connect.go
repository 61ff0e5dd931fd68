package postgres

import (
	"context"

	"github.com/jackc/pgx/v5/pgconn"

	"devctl/internal/base/dial"
)

// Connect logs in with a database's URL. It also works behind the gateway of a local stack.
func Connect(ctx context.Context, url string) (*pgconn.PgConn, error) {
	config, err := pgconn.ParseConfig(url)
	if err != nil {
		return nil, err
	}
	config.DialFunc = dial.Context
	return pgconn.ConnectConfig(ctx, config)
}
