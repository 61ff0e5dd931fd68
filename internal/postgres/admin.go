package postgres

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"devctl/api"
)

// Admin manages a server from another node.
type Admin struct {
	Server api.PostgresServer
	Secret string // see Password
}

// connect logs in to the primary on the node with this address.
func (a Admin) connect(ctx context.Context, primary string) (*pgconn.PgConn, error) {
	return connectAsSuperuser(ctx, primary, Port(a.Server), Password(a.Secret, Superuser))
}

func connectAsSuperuser(ctx context.Context, host string, port int, password string) (*pgconn.PgConn, error) {
	return pgconn.Connect(ctx, fmt.Sprintf("host=%s port=%d user=%s password=%s dbname=postgres sslmode=require channel_binding=require",
		host, port, Superuser, password))
}

// holds runs a statement, and reports whether it has returned a row.
func holds(ctx context.Context, conn *pgconn.PgConn, sql string) (bool, error) {
	results, err := conn.Exec(ctx, sql).ReadAll()
	return err == nil && len(results[0].Rows) > 0, err
}

// CreateDatabase creates a database and its owner, unless they exist, and sets the owner's password. It ends with a commit, so a
// replica has everything that an earlier attempt has left.
func (a Admin) CreateDatabase(ctx context.Context, primary, name string) error {
	conn, err := a.connect(ctx, primary)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	for _, step := range []struct{ find, create string }{
		{"SELECT 1 FROM pg_roles WHERE rolname = ", "CREATE ROLE " + identifier(name)},
		{"SELECT 1 FROM pg_database WHERE datname = ", fmt.Sprintf("CREATE DATABASE %s OWNER %[1]s", identifier(name))},
	} {
		exists, err := holds(ctx, conn, step.find+literal(name))
		if err == nil && !exists {
			_, err = holds(ctx, conn, step.create)
		}
		if err != nil {
			return err
		}
	}
	_, err = holds(ctx, conn, LoginSQL(a.Secret, name))
	return err
}

// LacksWAL reports whether the primary has deleted the WAL at a position. A replica that needs it can never catch up.
func (a Admin) LacksWAL(ctx context.Context, primary string, position int64) (bool, error) {
	conn, err := a.connect(ctx, primary)
	if err != nil {
		return false, err
	}
	defer conn.Close(ctx)
	// The first 8 digits of a file's name are its timeline.
	return holds(ctx, conn, fmt.Sprintf(`SELECT 1 FROM pg_ls_waldir() WHERE name ~ '^[0-9A-F]{24}$'
		HAVING min(substr(name, 9)) > substr(pg_walfile_name('0/0'::pg_lsn + %d), 9)`, position))
}

// Recopy lets the replica on the node with this address delete its data, and copy the primary's. Patroni refuses this on the primary,
// and while there is none.
func (a Admin) Recopy(ctx context.Context, client http.RoundTripper, transport api.Transport, replica string) error {
	scheme := "http"
	if transport.ServersTLS() {
		scheme = "https"
	}
	url := scheme + "://" + hostPort(replica, APIPort(a.Server)) + "/reinitialize"
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, url, strings.NewReader(`{"force": true}`))
	if err != nil {
		return err
	}
	req.SetBasicAuth(patroniUser, Password(a.Secret, patroniUser))
	req.Close = true
	return call(client, req)
}

// Ping logs in with a database's URL, and fails unless it reaches a primary.
func Ping(ctx context.Context, url string) error {
	conn, err := Connect(ctx, url+"&target_session_attrs=primary&connect_timeout=5")
	if err != nil {
		return err
	}
	return conn.Close(ctx)
}
