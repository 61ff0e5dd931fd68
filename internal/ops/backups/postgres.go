package backups

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/backup/wal"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/postgres/postgresbackups"
	"devctl/internal/kinds/postgres/postgreshost"
	"devctl/internal/ops"
	"devctl/internal/ops/deploy"
	"devctl/stacks"
)

// RunsPostgres reports whether the spec or the services ask for PostgreSQL.
func RunsPostgres(own deploy.Services, spec *stacks.Spec) bool {
	return slices.Contains(own.ForImages(spec).RoleImages()[api.RoleData], postgreshost.Image)
}

func findPostgres(st api.Status, name string) (api.PostgresServer, bool) {
	return lists.Find(st.Postgres, func(s api.PostgresServer) bool { return s.Name == name && !s.Deleted })
}

// flushTimeout is how long a command waits until the backups have the last commits of a server.
const flushTimeout = 2 * time.Minute

func flushPostgres(ctx context.Context, s ops.Stack, server api.PostgresServer) error {
	ctx, cancel := context.WithTimeout(ctx, flushTimeout)
	defer cancel()
	_, err := postgresbackups.Marker{Mark: s.API.MarkPostgres, State: func(ctx context.Context, server string) (api.PostgresBackups, error) {
		st, err := s.API.Status(ctx)
		return st.BackupsOfPostgres(server), err
	}}.Flush(ctx, server)
	return err
}

// isArchived reports whether a server has data, and the stack a place for its backups.
func isArchived(st api.Status, server api.PostgresServer) bool {
	return !server.Deleted && server.Archive != api.NoArchive && !st.BackupsOfPostgres(server.Name).Off
}

// PostgresRestore is the plan to restore one server.
type PostgresRestore struct {
	postgresbackups.Restore
	// Unsaved is why the backups may lack the last commits of the data that the restore replaces.
	Unsaved error

	files    backup.LogReader // nil if the controllers read them
	verified bool
	foreign  bool // the data is another stack's
}

// PlanPostgresRestore finds a time in the backups of a server, which may be gone. The zero time stands for the latest one. as names a
// new server for the data, or is "".
func PlanPostgresRestore(ctx context.Context, s ops.Stack, name, as string, to time.Time) (none PostgresRestore, err error) {
	st, err := s.Status(ctx)
	if err != nil {
		return none, err
	}
	r := PostgresRestore{Name: cmp.Or(as, name)}
	if target, exists := findPostgres(st, r.Name); exists && target.Archive != api.NoArchive {
		if r.Replace = target.Archive; as != "" {
			return none, ops.WithNext(fmt.Errorf("there already is a PostgreSQL server %s", as), "give --as another name")
		}
	}
	source, runs := findPostgres(st, name)
	if runs {
		r.Unsaved = flushPostgres(ctx, s, source) // the time may be after the end of the archive
	}
	ranges, err := s.API.PostgresRanges(ctx, name)
	if err != nil {
		return none, err
	}

	r.From, err = postgresbackups.PointAt(ranges, to)
	if err != nil && r.Unsaved != nil {
		err = fmt.Errorf("%w\nThe backups may lack its last commits: %w", err, r.Unsaved)
	}
	if err != nil {
		return none, fmt.Errorf("cannot restore PostgreSQL server %s: %w", name, err)
	}
	if to.IsZero() && r.From.ID == r.Replace && r.Unsaved == nil {
		return none, fmt.Errorf("PostgreSQL server %s already has its latest commit, so --to needs a time. %s", name, postgresbackups.Describe(ranges))
	}
	return r, nil
}

// RestorePostgres restores a server, and waits until its clients can use it.
func RestorePostgres(ctx context.Context, s ops.Stack, r PostgresRestore, keys Keys) error {
	s.Show.Start(fmt.Sprintf("Restoring PostgreSQL server %s to %s", r.Name, api.ExactTime(r.From.Time)))
	data, err := r.open(ctx, keys)
	if err == nil {
		err = r.send(ctx, s, data)
	}
	if err != nil {
		return fmt.Errorf("restore PostgreSQL server %s: %w", r.Name, err)
	}
	return awaitRestored(ctx, s, r.Name)
}

// checksWhileSending reports whether the files are only read once. A transfer that breaks off leaves an existing server
// as it is, but a new one would stay without data.
func (r PostgresRestore) checksWhileSending() bool { return r.files != nil && r.Replace != "" }

// send sends the request with the data from open.
func (r PostgresRestore) send(ctx context.Context, s ops.Stack, data func(io.Writer) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	write := data
	if r.checksWhileSending() {
		write = func(w io.Writer) error {
			err := data(w)
			if err != nil && !errors.Is(err, io.ErrClosedPipe) {
				cancel(err) // the client would take it for an error of the network, and try again
			}
			return err
		}
	}
	err := s.API.RestorePostgres(ctx, func() (io.ReadCloser, error) { return r.Body(write), nil })
	if errors.Is(err, context.Canceled) {
		return cmp.Or(context.Cause(ctx), err)
	}
	return err
}

// open completes the request. It returns what writes the data, unless the controllers read it.
func (r *PostgresRestore) open(ctx context.Context, keys Keys) (data func(io.Writer) error, err error) {
	if r.files == nil {
		r.Key, _ = keys.Latest(r.From.KeyID) // the controllers may have it
		return nil, nil
	}
	codec, err := postgresbackups.CodecFor(r.From.Archive, keys.Read)
	if err != nil {
		return nil, err
	}
	contents, data, err := codec.Open(ctx, r.files, r.From)
	if r.foreign { // the passwords of a new server derive from it
		contents.Server.Secret = rand.Text()
	}
	r.Contents = &contents
	if err == nil && !r.verified && !r.checksWhileSending() {
		err = data(io.Discard)
	}
	return data, err
}

// cloneTimeout limits the wait for a restored server. Its replicas must first copy all data.
const cloneTimeout = 12 * time.Hour

func awaitRestored(ctx context.Context, s ops.Stack, name string) error {
	runs := func(st api.Status) bool {
		server, _ := findPostgres(st, name)
		_, leads := server.Primary()
		return leads && !slices.ContainsFunc(server.Databases, func(db api.PostgresDatabase) bool { return !server.HasDatabase(db.Name) })
	}
	_, err := s.Wait(ctx, ops.Goal{
		Who: "PostgreSQL server " + name, Until: "it runs with the restored data", Timeout: cloneTimeout, Quick: true, Fits: runs,
	})
	if err != nil {
		return ops.WithNext(err, "the data is restored: %s shows why the server does not run", "logs "+api.PostgresServer{Name: name}.Service())
	}
	s.Show.Done("Restored PostgreSQL server " + name)
	warnOfUnlogged(ctx, s, name)
	return nil
}

// warnOfUnlogged names the tables that a restore has brought back without rows. The restore is complete, so it only
// warns of an error too.
func warnOfUnlogged(ctx context.Context, s ops.Stack, server string) {
	tables, err := ops.Ask(ctx, func(ctx context.Context) ([]string, error) { return s.API.UnloggedTables(ctx, server) })
	switch {
	case err != nil:
		s.Say("warning: any unlogged tables of PostgreSQL server %s are empty, and devctl cannot name them: %s.", server, err)
	case len(tables) > 0:
		s.Say("warning: backups have no rows of unlogged tables, so these are empty in PostgreSQL server %s: %s.",
			server, strings.Join(lists.Map(tables, strconv.Quote), ", "))
	}
}

func (b Stored) postgresRestore(p wal.Point) PostgresRestore {
	r := PostgresRestore{Name: p.Server, From: p, files: b.files, verified: b.verified, foreign: b.OtherStack != ""}
	if b.archive != nil && slices.Contains(b.caughtUp, p) {
		r.files = b.archive
	}
	return r
}

// postgres gives the servers of a backup the data of its time. It creates those that are missing.
func (r *restoring) postgres(ctx context.Context, names []string) error {
	r.done.Postgres = len(names)
	restore := r.replacePostgres
	if r.recovering != nil {
		restore = r.fillPostgres
	}
	for _, p := range r.From.Postgres {
		if slices.Contains(names, p.Server) {
			if err := restore(ctx, p); err != nil {
				return err
			}
		}
	}
	return nil
}

func (r *restoring) replacePostgres(ctx context.Context, p wal.Point) error {
	st, err := r.stack.Status(ctx)
	if err != nil {
		return err
	}
	server, _ := findPostgres(st, p.Server)
	plan := r.From.postgresRestore(p)
	plan.Replace = server.Archive
	plan.NoBackup = r.NoBackup
	return RestorePostgres(ctx, r.stack, plan, r.Keys)
}

// fillPostgres is replacePostgres for a Rebuild. A server with data stays as it is, so it can be repeated.
func (r *restoring) fillPostgres(ctx context.Context, p wal.Point) error {
	err := RestorePostgres(ctx, r.stack, r.From.postgresRestore(p), r.Keys)
	if ops.Refused(err, http.StatusPreconditionFailed) {
		err = awaitRestored(ctx, r.stack, p.Server)
	}
	if err != nil && slices.Contains(r.From.caughtUp, p) {
		return fmt.Errorf("%w; if you name backup %s, you only get what it has", err, r.From.Name)
	}
	return err
}

// catchUp gives a backup the latest commits of its stack's PostgreSQL servers.
func (l Lost) catchUp(ctx context.Context, b Stored) (Stored, error) {
	if len(b.Postgres) == 0 && !RunsPostgres(l.Services, l.Spec) {
		return b, nil
	}
	from := b
	if l.Backups.only == nil && l.Backups.KeptIn() != "" { // a backup on this machine lacks what the controllers have archived since
		from.files = nil
	}
	archive, err := l.Backups.Reader(ctx, from)
	if err != nil {
		return b, err
	}
	all, err := archive.Entries(ctx, "")
	later := postgresbackups.CatchUp(b.Info, all)
	b.caughtUp = slices.DeleteFunc(slices.Clone(later.Postgres), func(p wal.Point) bool { return slices.Contains(b.Postgres, p) })
	if b.Info = later; b.files != nil {
		b.archive = archive
	}
	return b, err
}

// verifyPostgres reads all that the restores of a backup's servers need. With Partial, it leaves out those whose files are
// for other processors.
func (l Lost) verifyPostgres(ctx context.Context, files backup.Reader, b *Stored) error {
	from := *b
	from.files = files
	for _, p := range b.Postgres {
		part := backup.PostgresPart.Named(p.Server)
		if !slices.Contains(b.Selected, part) {
			continue
		}
		r := from.postgresRestore(p)
		if _, err := r.open(ctx, l.Keys); err != nil {
			return fmt.Errorf("check PostgreSQL server %s: %w", p.Server, err)
		}
		err := r.Contents.Server.CheckArchitecture(l.Spec.NodeArchitecture(), !l.Spec.Facts().Remote)
		if err != nil && !l.Partial {
			return err
		}
		if err != nil {
			b.Selected = lists.Filter(b.Selected, func(other backup.Part) bool { return other != part })
		}
	}
	return nil
}
