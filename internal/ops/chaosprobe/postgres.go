package chaosprobe

import (
	"context"

	"github.com/jackc/pgx/v5/pgconn"

	"devctl/api"
	"devctl/internal/postgres"
)

// tableProbes returns a probe for each PostgreSQL server. Its table is in the database that is named like the server.
func (d Drill) tableProbes(ctx context.Context, st api.Status, name string) (out []*probe, err error) {
	for _, s := range st.Postgres {
		if s.Deleted {
			continue
		}
		access, err := d.Stack.API.Postgres(ctx, s.Name)
		if err != nil {
			return nil, err
		}
		url := s.URL(d.Outputs.Endpoint.Address, access.Database, access.Password)
		out = append(out, writing("postgres "+s.Name, &table{name: name, url: url}))
	}
	return out, nil
}

// table is a table in PostgreSQL. It keeps its connection until a statement fails.
type table struct {
	name, url string
	conn      *pgconn.PgConn
}

func (t *table) String() string { return "the table " + t.name }

// add also creates the table, because an asynchronous server may lose it in a failover.
func (t *table) add(ctx context.Context, number string) error {
	_, err := t.query(ctx, "CREATE TABLE IF NOT EXISTS "+t.name+" (number int); INSERT INTO "+t.name+" VALUES ("+number+")")
	return err
}

func (t *table) list(ctx context.Context) ([]string, error) {
	return t.query(ctx, "SELECT number FROM "+t.name)
}

func (t *table) remove(ctx context.Context) error {
	defer t.close(ctx)
	_, err := t.query(ctx, "DROP TABLE IF EXISTS "+t.name)
	return err
}

// query returns the first column of the first statement's result.
func (t *table) query(ctx context.Context, sql string) (column []string, err error) {
	if t.conn == nil {
		if t.conn, err = postgres.Connect(ctx, t.url); err != nil {
			return nil, err
		}
	}
	results, err := t.conn.Exec(ctx, sql).ReadAll()
	if err != nil {
		t.close(ctx)
		return nil, err
	}
	for _, row := range results[0].Rows {
		column = append(column, string(row[0]))
	}
	return column, nil
}

func (t *table) close(ctx context.Context) {
	if t.conn != nil {
		_ = t.conn.Close(ctx) // the server may be gone
		t.conn = nil
	}
}
