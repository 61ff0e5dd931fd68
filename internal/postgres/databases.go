package postgres

import (
	"context"
	"errors"
	"fmt"

	"devctl/api"
)

// ErrTaken means that another user has already created a database with the wanted name.
var ErrTaken = errors.New("another user has created a database of this name")

// CreateSQL returns the statement that creates a database with the sort order of the official image. The templates of
// servers from devctl 0.2 have another one.
func CreateSQL(database, owner string) string {
	return fmt.Sprintf("CREATE DATABASE %s OWNER %s TEMPLATE template0 LOCALE_PROVIDER libc LOCALE 'en_US.utf8'",
		identifier(database), identifier(owner))
}

// PrivateSQL returns the statements that keep other users out of a database.
func PrivateSQL(database, except string) string {
	return fmt.Sprintf("REVOKE CONNECT ON DATABASE %s FROM PUBLIC; GRANT CONNECT ON DATABASE %[1]s TO %s;",
		identifier(database), identifier(except))
}

// creatorSQL returns the statement that lets a user create more databases, as frameworks do.
func creatorSQL(user string) string { return "ALTER ROLE " + identifier(user) + " CREATEDB;" }

// newestCollation finds a locale that the images of earlier releases lack.
const newestCollation = "SELECT 1 FROM pg_collation WHERE collname = 'de_DE'"

// CollationsSQL adds the image's locales to a database whose template was created without them.
const CollationsSQL = "SELECT pg_import_system_collations('pg_catalog') WHERE NOT EXISTS (" + newestCollation + ")"

// CreateDatabase creates a database and its owner, unless they exist, and sets the owner's password. It ends with a
// commit, so a replica has everything that an earlier attempt has left.
func (a Admin) CreateDatabase(ctx context.Context, primary, name string) error {
	s, err := a.Connect(ctx, primary)
	if err != nil {
		return err
	}
	defer s.Close(ctx)
	if err := s.reclaimNames(ctx); err != nil {
		return err
	}
	found, err := s.query(ctx, fmt.Sprintf(`SELECT EXISTS (SELECT FROM pg_roles WHERE rolname = %s),
		(SELECT pg_get_userbyid(datdba) FROM pg_database WHERE datname = %[1]s)`, literal(name)))
	if err != nil {
		return err
	}
	hasUser, owner := found[0][0] == "t", found[0][1]
	if !hasUser && owner != "" && owner != Superuser {
		return ErrTaken
	}
	var steps []string
	if !hasUser {
		steps = append(steps, "CREATE ROLE "+identifier(name))
	}
	if owner == "" {
		steps = append(steps, CreateSQL(name, name))
	}
	if err := s.exec(ctx, steps...); err != nil {
		return err
	}
	if owner == "" {
		if _, err := s.addCollations(ctx, name); err != nil {
			return err
		}
	}
	return s.exec(ctx, PrivateSQL(name, name)+creatorSQL(name)+a.LoginSQL(name))
}

// DropDatabase deletes the user of a database with all its databases. It disconnects their clients.
func (a Admin) DropDatabase(ctx context.Context, primary, name string) error {
	s, err := a.Connect(ctx, primary)
	if err != nil {
		return err
	}
	defer s.Close(ctx)
	if user, err := s.query(ctx, "SELECT 1 FROM pg_roles WHERE rolname = "+literal(name)); len(user) == 0 {
		return err
	}
	err = s.exec(ctx, "ALTER ROLE "+identifier(name)+" NOLOGIN NOCREATEDB",
		"SELECT pg_terminate_backend(pid, 5000) FROM pg_stat_activity WHERE usename = "+literal(name))
	if err != nil {
		return err
	}
	owned, err := s.query(ctx,
		"SELECT datname, datistemplate FROM pg_database WHERE pg_get_userbyid(datdba) = "+literal(name))
	if err != nil {
		return err
	}
	var steps []string
	for _, row := range owned {
		if row[1] == "t" {
			steps = append(steps, "ALTER DATABASE "+identifier(row[0])+" IS_TEMPLATE false")
		}
		steps = append(steps, "DROP DATABASE "+identifier(row[0])+" WITH (FORCE)")
	}
	return s.exec(ctx, append(steps, "DROP OWNED BY "+identifier(name), "DROP ROLE "+identifier(name))...)
}

// CompleteDatabases does what CreateDatabase would have done to the databases that users or devctl 0.2 have created.
// collated remembers which have all locales. It returns the wanted databases whose names are taken.
func (s Session) CompleteDatabases(ctx context.Context, collated map[string]bool) (taken []string, err error) {
	errs := []error{s.reclaimNames(ctx), s.letEnvironmentsCreate(ctx)}
	all, err := s.query(ctx, `SELECT datname, pg_get_userbyid(datdba), oid, has_database_privilege('public', oid, 'connect'),
		datname IN (SELECT rolname FROM pg_roles)
		FROM pg_database WHERE datallowconn AND datconnlimit <> -2 ORDER BY 1`)
	errs = append(errs, err)
	for _, row := range all {
		name, owner, id, public, hasUser := row[0], row[1], row[2], row[3] == "t", row[4] == "t"
		wanted := s.Server.Database(name) != (api.PostgresDatabase{})
		if wanted && owner != name && (s.Server.HasDatabase(owner) || !hasUser && owner != Superuser) {
			taken = append(taken, name)
		}
		switch {
		case !public || name == "postgres":
		case hasUser && wanted:
			errs = append(errs, s.exec(ctx, commitAlone+PrivateSQL(name, name)+creatorSQL(name)))
		case hasUser: // devctl 0.2 let this user in
			errs = append(errs, s.exec(ctx, commitAlone+PrivateSQL(name, name)))
		default:
			errs = append(errs, s.exec(ctx, commitAlone+PrivateSQL(name, owner)))
		}
		if !collated[id] {
			collated[id], err = s.addCollations(ctx, name)
			errs = append(errs, err)
		}
	}
	return taken, errors.Join(errs...)
}

// addCollations reports false while the copy still runs an image without the locales.
func (s Session) addCollations(ctx context.Context, database string) (bool, error) {
	inside, err := s.connectTo(ctx, s.address, database)
	if err != nil {
		return false, err
	}
	defer inside.Close(ctx)
	found, err := inside.query(ctx, commitAlone+CollationsSQL+";"+newestCollation)
	return len(found) > 0, err
}
