package postgres

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"devctl/internal/base/lists"
)

// CheckSettings returns why users cannot have some of these settings, by their names.
func (s Session) CheckSettings(ctx context.Context, settings map[string]string) (map[string]error, error) {
	all, err := s.catalog(ctx)
	if err != nil {
		return nil, err
	}
	refused := map[string]error{}
	for name, value := range settings {
		if why := all.check(name, value); why != nil {
			refused[name] = why
			continue
		}
		if p, known := all[name]; known && p.context != "user" && p.context != "superuser" {
			continue
		}
		// Only PostgreSQL knows the valid texts, such as time zones. The value ends with the statement.
		err := s.exec(ctx, fmt.Sprintf("SELECT set_config(%s, %s, true)", literal(name), literal(value)))
		if refusal, is := errors.AsType[*pgconn.PgError](err); is {
			refused[name] = errors.New(refusal.Message)
		} else if err != nil {
			return nil, err
		}
	}
	return refused, nil
}

func (s Session) catalog(ctx context.Context) (catalog, error) {
	rows, err := s.query(ctx, `SELECT lower(name), category, context, vartype, unit, min_val, max_val,
		lower(array_to_string(enumvals, ',')) FROM pg_settings`)
	all := catalog{}
	for _, row := range rows {
		p := parameter{category: row[1], context: row[2], kind: row[3], unit: row[4], choices: strings.Split(row[7], ",")}
		p.min, _ = strconv.ParseFloat(row[5], 64) // only numbers have them
		p.max, _ = strconv.ParseFloat(row[6], 64)
		all[row[0]] = p
	}
	return all, err
}

// Altered returns what ALTER SYSTEM has set. Only this copy has it.
func (s Session) Altered(ctx context.Context) (map[string]string, error) {
	rows, err := s.query(ctx, `SELECT lower(name), setting FROM pg_file_settings
		WHERE sourcefile LIKE '%/postgresql.auto.conf' AND name IS NOT NULL ORDER BY seqno`)
	out := map[string]string{}
	for _, row := range rows {
		out[row[0]] = row[1]
	}
	return out, err
}

// ResetAltered removes one of these settings. It stays in effect until the next reload.
func (s Session) ResetAltered(ctx context.Context, name string) error {
	return s.exec(ctx, "ALTER SYSTEM RESET "+identifier(name))
}

// Reload lets the copy read its settings again.
func (s Session) Reload(ctx context.Context) error { return s.exec(ctx, "SELECT pg_reload_conf()") }

// HasSettings reports whether the copy has read the server's settings, and whether some of them wait for a restart.
func (s Session) HasSettings(ctx context.Context) (loaded, pending bool, err error) {
	rows, err := s.query(ctx,
		"SELECT current_setting("+literal(revisionParameter)+", true), bool_or(pending_restart) FROM pg_settings")
	if err != nil {
		return false, false, err
	}
	return rows[0][0] == revision(s.Server), rows[0][1] == "t", nil
}

// exemptions keep the users' settings from breaking the sessions of Patroni and pgBackRest.
var exemptions = []string{
	"statement_timeout = 0", "transaction_timeout = 0", "lock_timeout = 0", "idle_session_timeout = 0",
	"idle_in_transaction_session_timeout = 0", "default_transaction_isolation = 'read committed'",
	"log_min_duration_statement = -1", // statements that set passwords may wait for a replica
}

// Exempt gives the superuser and the replicas their exemptions. It needs the primary.
func (s Session) Exempt(ctx context.Context) error {
	names := lists.Map(exemptions, func(setting string) string { return strings.Fields(setting)[0] })
	lacking, err := s.query(ctx, fmt.Sprintf(`SELECT rolname FROM pg_roles WHERE rolname IN (%s, %s)
		AND NOT ARRAY(SELECT split_part(unnest(rolconfig), '=', 1)) @> '{%s}'`,
		literal(Superuser), literal(Replicator), strings.Join(names, ",")))
	if len(lacking) == 0 {
		return err
	}
	sql := commitAlone
	for _, row := range lacking {
		for _, setting := range exemptions {
			sql += "ALTER ROLE " + identifier(row[0]) + " SET " + setting + ";"
		}
	}
	return s.exec(ctx, sql)
}
