package postgres

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/jackc/pgx/v5/pgconn"

	"devctl/internal/base/lists"
)

// Session is a connection of the superuser to one copy.
type Session struct {
	Admin
	address string
	conn    *pgconn.PgConn
}

// Connect logs in to the copy on the node with this address.
func (a Admin) Connect(ctx context.Context, address string) (Session, error) {
	return a.connectTo(ctx, address, "postgres")
}

// Another logs in to the same copy again.
func (s Session) Another(ctx context.Context) (Session, error) { return s.Connect(ctx, s.address) }

func (a Admin) connectTo(ctx context.Context, address, database string) (Session, error) {
	conn, err := connectAsSuperuser(ctx, address, Port(a.Server), a.Password(Superuser), database)
	return Session{a, address, conn}, err
}

func connectAsSuperuser(ctx context.Context, host string, port int, password, database string) (*pgconn.PgConn, error) {
	config, err := pgconn.ParseConfig(fmt.Sprintf(
		"host=%s port=%d user=%s password=%s sslmode=require channel_binding=require connect_timeout=10",
		host, port, Superuser, password))
	if err != nil {
		return nil, err
	}
	config.Database = database
	// The owner of a database can change its defaults. Without lock_timeout, abandoned attempts would pile up.
	config.RuntimeParams = map[string]string{
		"search_path": "pg_catalog", "role": "none", "default_transaction_read_only": "off",
		"standard_conforming_strings": "on", "lock_timeout": "20s", "application_name": "devctl",
	}
	return pgconn.ConnectConfig(ctx, config)
}

// Close ends the session.
func (s Session) Close(ctx context.Context) { _ = s.conn.Close(ctx) } // all its work is committed

// commitAlone lets the statements that follow it commit without a replica. It is for changes that are checked again.
const commitAlone = "SET LOCAL synchronous_commit = local;"

// query runs statements in one transaction, and returns the rows of the last one. NULL is "".
func (s Session) query(ctx context.Context, sql string) (rows [][]string, err error) {
	results, err := s.conn.Exec(ctx, sql).ReadAll()
	if err != nil {
		return nil, err
	}
	for _, values := range results[len(results)-1].Rows {
		row := lists.Map(values, func(value []byte) string { return string(value) })
		rows = append(rows, row)
	}
	return rows, nil
}

// exec runs each text in its own transaction, up to the first error.
func (s Session) exec(ctx context.Context, texts ...string) error {
	for _, sql := range texts {
		if _, err := s.query(ctx, sql); err != nil {
			return err
		}
	}
	return nil
}

// Connections returns how many connections clients have, and how many they can get.
func (s Session) Connections(ctx context.Context) (used, limit int, err error) {
	rows, err := s.query(ctx, `SELECT count(*),
		current_setting('max_connections')::int - current_setting('superuser_reserved_connections')::int
		FROM pg_stat_activity WHERE backend_type = 'client backend'`)
	if err != nil {
		return 0, 0, err
	}
	used, _ = strconv.Atoi(rows[0][0]) // both are integers
	limit, _ = strconv.Atoi(rows[0][1])
	return used, limit, nil
}

// IsFull reports whether a copy has refused a login because all its connections are in use.
func IsFull(err error) bool { return hasCode(err, "53300") }

// IsWrongPassword reports whether a copy has refused a password.
func IsWrongPassword(err error) bool { return hasCode(err, "28P01") }

func hasCode(err error, code string) bool {
	refusal, is := errors.AsType[*pgconn.PgError](err)
	return is && refusal.Code == code
}
