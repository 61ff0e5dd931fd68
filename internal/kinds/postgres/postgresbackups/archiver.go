package postgresbackups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/backup/wal"
	"devctl/internal/base/backoff"
	"devctl/internal/base/failures"
	"devctl/internal/base/wake"
	"devctl/internal/kinds/backups"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/postgres/postgresservers"
	"devctl/internal/postgres"
)

const (
	roundEvery = 2 * time.Second  // between two looks at the copies
	maxFetched = 32               // files from one copy in one round
	listEvery  = time.Hour        // the place removes old entries
	markAfter  = 5 * time.Minute  // without changes, so that the age of an archive shows whether it works
	baseEvery  = 24 * time.Hour   // a restore replays up to that much of the log
	baseRetry  = 10 * time.Minute // the longest pause after a base backup
	patience   = 30 * time.Second // before a failure is a problem
)

func (k keeper) work(ctx context.Context, l kind.Leader) error {
	return k.due.Serve(ctx, func() { archiveAll(ctx, l) })
}

// archiveAll runs an archiver for each server and publishes their states, until there are no servers or ctx ends.
func archiveAll(ctx context.Context, l kind.Leader) {
	var all sync.WaitGroup
	defer all.Wait()
	archivers := map[string]*archiver{}
	changed := wake.New()

	for ; ctx.Err() == nil; changed.Wait(ctx, roundEvery/2) {
		s, err := l.Look(ctx)
		if err != nil {
			continue
		}

		maps.DeleteFunc(archivers, func(_ string, a *archiver) bool { return a.ended.Load() })
		var now states
		for _, one := range running(s) {
			a := archivers[one.Name]
			if a == nil {
				a = &archiver{Leader: l, name: one.Name, basePause: backoff.Backoff{Min: 5 * time.Second, Max: baseRetry}}
				archivers[one.Name] = a
				all.Go(func() { a.run(ctx, changed) })
			}
			if state := a.state.Load(); state != nil {
				now = append(now, *state)
			}
		}

		if !reflect.DeepEqual(now, key.In(s.Values)) {
			if err := l.Publish(ctx, key.String(), now); err != nil {
				l.Log.Warn("cannot store the state of PostgreSQL's backups, retrying", "error", err)
				continue
			}
		}
		if len(archivers) == 0 {
			return
		}
	}
}

// archiver brings the files of one server to the place for backups. Only state and ended are for other goroutines.
type archiver struct {
	kind.Leader
	name  string
	state atomic.Pointer[api.PostgresBackups]
	ended atomic.Bool

	codec     Codec
	entries   []wal.Entry // of all archives of the server
	listed    time.Time
	listedIn  string // see placeOf
	listedFor string // the name of the stack's latest attempt at a backup
	marked    time.Time
	preserved time.Time
	// ranges and head follow from the entries, for the archive in summed.
	summed wal.Archive
	ranges []api.PostgresRange
	head   wal.Head

	base      chan error // of the base backup that runs, or nil
	baseErr   error      // of the last one
	nextBase  time.Time  // none starts earlier
	basePause backoff.Backoff
	failing   time.Time // since when
}

// run archives until the server is gone or ctx ends. Commands wait for its state, so it signals each change.
func (a *archiver) run(ctx context.Context, changed wake.Signal) {
	defer a.ended.Store(true)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for ; ctx.Err() == nil; a.rest(ctx) {
		s, err := a.Look(ctx)
		if err != nil {
			continue
		}
		one, found := find(s, a.name)
		if !found {
			return
		}
		a.unlock(ctx, s, one)
		place := a.Backups(s.Deployment)
		state := api.PostgresBackups{Server: a.name, Archive: one.Archive, Off: place == nil}
		state.Problem = a.problem(a.round(ctx, s, one, place))
		state.Ranges, state.LastBase = a.ranges, a.head.Base
		if unread := !state.Off && a.summed == (wal.Archive{}); unread && state.Problem == "" {
			continue // without ranges, the state would say that there is no backup
		}
		if old := a.state.Swap(&state); !reflect.DeepEqual(old, &state) {
			changed.Send()
		}
	}
}

// rest waits for the next round. A command that has marked the log waits for that round, and it may have asked any
// controller. So the primary's node ends the wait.
func (a *archiver) rest(ctx context.Context) {
	next := time.Now().Add(roundEvery)
	limited, cancel := context.WithTimeout(ctx, 2*roundEvery)
	defer cancel()

	if s, err := a.Look(limited); err == nil {
		one, _ := find(s, a.name)
		primary, leads := one.Primary()
		j := job{Step: awaitMark, Server: one.PostgresServer, Copy: primary}
		if leads && j.run(limited, a.Controller, s, nil, nil) == nil {
			return
		}
	}
	_ = backoff.Sleep(ctx, time.Until(next)) // the caller notices the end of ctx
}

// unlock sets the passwords of the superuser and the replicas again, if a user has changed them. Only jobs get in
// without a password.
func (a *archiver) unlock(ctx context.Context, s kind.State, one postgresservers.Server) {
	primary, leads := one.Primary()
	if !one.LockedOut || !leads {
		return
	}
	j := job{Step: setLogins, Server: one.PostgresServer, Copy: primary, Logins: one.LoginSQL()}
	if err := j.run(ctx, a.Controller, s, nil, nil); err != nil {
		a.Log.Warn("cannot set the passwords of PostgreSQL again, retrying", "server", a.name, "error", err, failures.HasCondition)
	}
}

// problem returns the text of an error that has lasted. A failover causes short ones.
func (a *archiver) problem(err error) string {
	switch {
	case err == nil:
		a.failing = time.Time{}
	case a.failing.IsZero():
		a.failing = time.Now()
		a.Log.Warn("cannot back up PostgreSQL, retrying", "server", a.name, "error", err)
	case time.Since(a.failing) > patience:
		return err.Error()
	}
	return ""
}

// round does what is due. Without a place, it only empties the outboxes.
func (a *archiver) round(ctx context.Context, s kind.State, one postgresservers.Server, place backup.Place) error {
	if place == nil {
		return a.fetchAll(ctx, s, one, nil)
	}
	select {
	case a.baseErr = <-a.base:
		a.base, a.listed, a.nextBase = nil, time.Time{}, time.Now().Add(a.basePause.Next())
	default:
	}
	if last := a.state.Load(); last != nil && last.Archive != one.Archive { // restored data has no base backup yet
		a.nextBase = time.Time{}
		a.basePause.Reset()
	}
	if now := placeOf(s); now != a.listedIn { // a new place needs a base backup at once
		a.listed, a.listedIn = time.Time{}, now
	}
	if task := kind.Backups.In(s.Values).Backup; task != nil && task.Backup != a.listedFor { // a lost file needs a new base backup
		a.listedFor = task.Backup
		if !a.listed.IsZero() {
			a.listed = time.Now().Add(-listEvery)
		}
	}

	failed := a.list(ctx, place)
	if a.listed.IsZero() {
		return failed
	}
	a.sum(one)
	failed = cmp.Or(a.fetchAll(ctx, s, one, place), failed)
	a.sum(one)
	if s.Deployment.Backups.Folder != "" && time.Since(a.preserved) > listEvery { // a local store keeps the last range
		a.preserved = time.Now()
		added, err := a.codec.preserve(ctx, place, a.entries, a.Now())
		if failed = cmp.Or(failed, err); added {
			a.listed = time.Time{}
		}
	}
	if _, found := one.Primary(); !found || failed != nil {
		return failed
	}
	return a.extend(ctx, s, one, place)
}

// sum updates what follows from the entries.
func (a *archiver) sum(one postgresservers.Server) {
	if archive := a.codec.archive(a.name, one.Archive); a.summed != archive {
		a.summed, a.ranges, a.head = archive, wal.Ranges(a.entries), wal.HeadOf(a.entries, archive)
	}
}

// placeOf returns a text that changes when the backups may be in another place. Without a bucket, they may be on the
// machine of a main node.
func placeOf(s kind.State) (place string) {
	if spec := s.Deployment.Backups; spec.Folder != "" {
		return spec.Store.Endpoint + " " + spec.Folder
	}
	for _, n := range s.Nodes {
		if n.Role == api.RoleMain {
			place += n.ID + " "
		}
	}
	return place
}

// list reads the entries, if that is due.
func (a *archiver) list(ctx context.Context, place backup.Place) error {
	if time.Since(a.listed) < listEvery {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, jobTimeout)
	defer cancel()
	codec, err := ownCodec(ctx, a.Controller)
	if err != nil {
		return err
	}
	a.codec = codec // also if the place fails, because a rotation may have replaced the key

	entries, err := place.Entries(ctx, a.name)
	if err == nil {
		a.entries, a.listed, a.summed = entries, time.Now(), wal.Archive{}
	}
	return err
}

// fetchAll empties the outboxes of all copies: a former primary may still have files. It returns the error of the primary.
func (a *archiver) fetchAll(ctx context.Context, s kind.State, one postgresservers.Server, place backup.Place) (failed error) {
	saved := a.summed.ID == one.Archive && !a.head.Base.IsZero()
	for _, c := range one.Copies {
		j := job{Step: nextFile, Server: one.PostgresServer, Copy: c}
		if saved && place != nil && c.State == api.CopyPrimary {
			j.Newest = new(a.head.Newest)
		}
		j.Tidy = saved && slices.ContainsFunc(s.Assignments, func(to api.Assignment) bool {
			return to.Node == c.Node && postgres.KeysOf(to) == postgres.Keys(one.PostgresServer) && s.Done(to)
		})
		if err := a.fetch(ctx, s, j, one, place); c.State == api.CopyPrimary {
			failed = err
		}
	}
	return failed
}

func (a *archiver) fetch(ctx context.Context, s kind.State, j job, one postgresservers.Server, place backup.Place) error {
	for fetched := 0; fetched == 0 || j.Stored != nil || j.Refused != nil; fetched++ {
		err := j.run(ctx, a.Controller, s, nil, func(r result, data io.Reader) error {
			if j.Stored, j.Refused = nil, nil; r.File == nil || fetched == maxFetched {
				return nil
			}
			if j.Stored = r.File; place == nil {
				return nil
			}

			e, err := a.codec.addFile(ctx, place, newHandover(one, r.File), data)
			switch {
			case err == nil:
				a.entries, a.summed = append(a.entries, e), wal.Archive{}
				if j.Newest != nil && e.ID == one.Archive && e.Kind != wal.History {
					j.Newest = &e
				}
			case r.File.IsTail(): // if the place refuses the whole segment too, that is the error
				j.Stored, j.Refused, j.Newest, err = nil, r.File, nil, nil
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// extend starts a base backup or marks the log, if that is due.
func (a *archiver) extend(ctx context.Context, s kind.State, one postgresservers.Server, place backup.Place) error {
	now := a.Now()
	latest, _ := api.PostgresBackups{Archive: one.Archive, Ranges: a.ranges}.Latest()
	distrusted := a.head.Base.Before(kind.Backups.In(s.Values).FullFrom(now))
	nightly := backups.NightAt(s.Deployment.Backups, now).Advances(a.head.Base, a.head.Base.Add(baseEvery))
	primary, _ := one.Primary()
	switch due := a.head.Broken || distrusted || nightly || now.Sub(a.head.Base).Abs() >= baseEvery; {
	case !due && a.base == nil:
		if a.baseErr = nil; now.Sub(a.head.Base) > baseRetry { // gaps that repeat must not cause one base backup after the other
			a.basePause.Reset()
		}
	case a.base == nil && primary.DiskFull: // it would take the reserve; with room, it must not wait for a long pause
		a.baseErr = fmt.Errorf("take a base backup: the disk of %s is full", primary.Node)
		a.nextBase = time.Time{}
		a.basePause.Reset()
	case a.base == nil && time.Now().After(a.nextBase):
		done, codec := make(chan error, 1), a.codec
		a.base = done
		go func() { done <- addBase(ctx, a.Controller, s, one, codec, place) }()
	}
	if now.Sub(latest.Until) > markAfter && !a.head.Base.IsZero() && time.Since(a.marked) > markAfter {
		if _, err := mark(ctx, a.Controller, s, one); err != nil {
			return err
		}
		a.marked = time.Now()
	}
	if a.baseErr == nil && a.head.Broken && a.base == nil { // a backup waits for the one that runs
		return errors.New("a part of the log is lost, so later times can only be restored after the next base backup")
	}
	return a.baseErr
}

// baseTimeout keeps a node that hangs from blocking all later base backups.
const baseTimeout = 12 * time.Hour

func addBase(ctx context.Context, c kind.Controller, s kind.State, one postgresservers.Server, codec Codec, to backup.Place) error {
	ctx, cancel := context.WithTimeout(ctx, baseTimeout)
	defer cancel()
	err := onPrimary(ctx, c, s, one, takeBase, func(r result, data io.Reader) error {
		_, err := codec.addBase(ctx, to, newHandover(one, r.File), data)
		return err
	})
	if err != nil {
		return fmt.Errorf("take a base backup: %w", err)
	}
	c.Log.Info("base backup is complete", "server", one.Name)
	return nil
}
