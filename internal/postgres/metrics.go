package postgres

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"strconv"

	"github.com/jackc/pgx/v5/pgconn"

	"devctl/internal/base/metric"
	"devctl/units"
)

// superuserPassword finds the password in Patroni's configuration. That works without etcd.
var superuserPassword = regexp.MustCompile(`superuser: \{username: \w+, password: "([^"]+)"`)

// Measure adds the metrics of the copy that a unit of this node runs.
func Measure(ctx context.Context, unit, host string, port int, to metric.Subject) error {
	config, err := os.ReadFile(units.Config(unit, configFile))
	if err != nil {
		return err
	}
	password := superuserPassword.FindSubmatch(config)
	if password == nil {
		return fmt.Errorf("the configuration of %s has no password", unit)
	}
	conn, err := connectAsSuperuser(ctx, host, port, string(password[1]), "postgres")
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	return measure(ctx, conn, to)
}

// measures are queries for one number each.
var measures = []struct{ name, help, sql string }{
	{"devctl_postgres_primary", "Whether this copy is the primary.", "(NOT pg_is_in_recovery())::int"},
	{"devctl_postgres_connections", "Open connections of clients.", "count(*) FROM pg_stat_activity WHERE backend_type = 'client backend'"},
	{"devctl_postgres_connections_limit", "Connections that the copy accepts.", "current_setting('max_connections')"},
	{"devctl_postgres_size_bytes", "Size of all databases.", "sum(pg_database_size(oid)) FROM pg_database WHERE NOT datistemplate"},
	{"devctl_postgres_commits_total", "Committed transactions.", "sum(xact_commit) FROM pg_stat_database"},
	{"devctl_postgres_rollbacks_total", "Transactions that were rolled back.", "sum(xact_rollback) FROM pg_stat_database"},
	{"devctl_postgres_deadlocks_total", "Deadlocks.", "sum(deadlocks) FROM pg_stat_database"},
	{"devctl_postgres_replication_lag_seconds", "How far the slowest replica of this copy is behind.",
		"coalesce(extract(epoch FROM max(replay_lag)), 0) FROM pg_stat_replication"},
}

func measure(ctx context.Context, conn *pgconn.PgConn, to metric.Subject) error {
	sql := "SET statement_timeout = '4s';" // the server would continue after the agent has left
	for _, m := range measures {
		sql += "SELECT " + m.sql + ";"
	}
	results, err := conn.Exec(ctx, sql).ReadAll()
	if err != nil {
		return err
	}
	for i, m := range measures {
		value, err := strconv.ParseFloat(string(results[1+i].Rows[0][0]), 64)
		if err != nil {
			return fmt.Errorf("read %s: %w", m.name, err)
		}
		to.Add(m.name, m.help, value)
	}
	return nil
}
