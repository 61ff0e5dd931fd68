package verify

import (
	"context"

	"devctl/internal/postgres"
)

const postgresKey = "postgres" // in portCidrs

// tryWrite needs a primary with space, and its commit waits for the replicas like any other. The table ends with it.
const tryWrite = "BEGIN READ WRITE; CREATE TEMPORARY TABLE devctl_verify ON COMMIT DROP AS SELECT 1; COMMIT"

// tableStores returns the PostgreSQL servers.
func (t Trial) tableStores() (out []database) {
	for _, s := range t.status.Postgres {
		if !s.Deleted {
			out = append(out, database{
				title: "PostgreSQL server " + s.Name, key: postgresKey, port: s.Port, show: "postgres show " + s.Name,
				write: func(ctx context.Context) error { return t.writeTable(ctx, s.Name) },
			})
		}
	}
	return out
}

func (t Trial) writeTable(ctx context.Context, server string) error {
	access, err := t.Stack.API.Postgres(ctx, server)
	if err != nil {
		return err
	}
	conn, err := postgres.Connect(ctx, access.URL(t.Outputs.Endpoint.Address, access.Database, access.Password))
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	return conn.Exec(ctx, tryWrite).Close()
}
