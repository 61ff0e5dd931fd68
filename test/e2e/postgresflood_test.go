package e2e

import (
	"context"
	"fmt"
	"net"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"devctl/internal/postgres"
)

// floodPostgres opens 1,000 sockets that send nothing, and then all connections of a default server as an ORM does.
func floodPostgres(t *testing.T, url string) {
	config, err := pgconn.ParseConfig(url)
	if err != nil {
		t.Fatal(err)
	}
	for range 1000 {
		silent, err := net.Dial("tcp", net.JoinHostPort(config.Host, fmt.Sprint(config.Port)))
		if err != nil {
			t.Fatal(err)
		}
		defer silent.Close()
	}

	var open []*pgconn.PgConn
	for {
		conn, err := pgconn.ConnectConfig(t.Context(), config)
		if postgres.IsFull(err) && len(open) >= 180 {
			break
		}
		if err == nil {
			defer conn.Close(context.Background())
			err = conn.Exec(t.Context(), "SELECT count(*) FROM information_schema.columns WHERE table_name = 'people'").Close()
		}
		if err != nil {
			t.Fatalf("connection %d: %v", len(open)+1, err)
		}
		open = append(open, conn)
	}

	for i, conn := range open {
		if err := conn.Ping(t.Context()); err != nil {
			t.Fatalf("connection %d has broken: %v", i+1, err)
		}
	}
}
