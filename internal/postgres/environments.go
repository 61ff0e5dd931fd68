package postgres

import (
	"context"
	"errors"
	"fmt"

	"devctl/api"
	"devctl/internal/base/lists"
)

// environmentOf returns the environment to which a user belongs, if there is one.
func (a Admin) environmentOf(user string) (api.Environment, bool) {
	return lists.Find(a.Environments, func(e api.Environment) bool { return e.Owns(user) })
}

// letEnvironmentsCreate gives the users of environments the right to create databases, which devctl 0.4 has taken.
// It skips those without a login, because DropDatabase is removing them.
func (s Session) letEnvironmentsCreate(ctx context.Context) error {
	users, err := s.query(ctx, "SELECT rolname FROM pg_roles WHERE rolcanlogin AND NOT rolcreatedb")
	for _, row := range users {
		if _, found := s.environmentOf(row[0]); found {
			err = errors.Join(err, s.exec(ctx, commitAlone+creatorSQL(row[0])))
		}
	}
	return err
}

// reclaimNames renames each database that an environment has created under the name of one of the server's own.
// PostgreSQL cannot limit the names that a user chooses. The database keeps its owner, and is removed with it.
func (s Session) reclaimNames(ctx context.Context) error {
	all, err := s.query(ctx, "SELECT datname, pg_get_userbyid(datdba), oid FROM pg_database")
	if err != nil {
		return fmt.Errorf("list the databases: %w", err)
	}
	for _, row := range all {
		name, owner, id := row[0], row[1], row[2]
		e, found := s.environmentOf(owner)
		wanted := s.Server.Database(name) != (api.PostgresDatabase{})
		if !found || !wanted || owner == name {
			continue
		}
		if err := s.rename(ctx, name, e.Scope()+id+"-"+name); err != nil { // PostgreSQL cuts off a long name
			return fmt.Errorf("rename database %s of environment %s: %w", name, e.Name, err)
		}
	}
	return nil
}

// rename disconnects the clients of a database, and gives it another name.
func (s Session) rename(ctx context.Context, from, to string) error {
	const allow = "ALTER DATABASE %s ALLOW_CONNECTIONS %t;"
	return s.exec(ctx,
		commitAlone+fmt.Sprintf(allow, identifier(from), false),
		"SELECT pg_terminate_backend(pid, 5000) FROM pg_stat_activity WHERE datname = "+literal(from),
		commitAlone+fmt.Sprintf("ALTER DATABASE %s RENAME TO %s;", identifier(from), identifier(to))+
			fmt.Sprintf(allow, identifier(to), true))
}
