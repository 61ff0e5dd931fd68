package postgresservers

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/base/failures"
	"devctl/internal/kinds/kind"
	"devctl/internal/postgres"
)

const (
	inspectEvery = 10 * time.Second
	changePause  = 2 * time.Second // between two inspections while settings change
	undoneFor    = time.Hour       // how long the status tells of an ALTER SYSTEM that was undone
)

// Findings are what the leader has last seen inside a server.
type Findings struct {
	Conditions api.Conditions `json:"conditions,omitempty"`
	// LockedOut means that the password of the superuser or of the replicas was changed. Only the node can set it again.
	LockedOut bool `json:"lockedOut,omitempty"`
}

func (f *Findings) add(c api.Condition) { f.Conditions = append(f.Conditions, c) }

// inspector looks for what users have changed in SQL, in one life of a server's data.
type inspector struct {
	kind.Leader
	mover    *mover
	next     time.Time
	collated map[string]bool
	undone   map[string]time.Time // by the reason
	restart  api.PostgresCopy     // was due at the last inspection
}

// inspectAll runs until there are no servers, or ctx ends.
func inspectAll(ctx context.Context, l kind.Leader, mv *mover) {
	var inspectors map[string]*inspector
	for range backoff.Ticks(ctx, changePause) {
		now, err := l.Look(ctx)
		if err != nil {
			continue
		}
		if inspectors = inspectDue(ctx, l, mv, now, inspectors); len(inspectors) == 0 {
			return
		}
	}
}

// inspectDue returns the inspectors for the next round.
func inspectDue(ctx context.Context, l kind.Leader, mv *mover, now kind.State, known map[string]*inspector) map[string]*inspector {
	next := map[string]*inspector{}
	for _, s := range Key.In(now.Values).All {
		i := known[s.ID+s.Archive]
		if i == nil {
			i = &inspector{Leader: l, mover: mv, collated: map[string]bool{}, undone: map[string]time.Time{}}
		}
		next[s.ID+s.Archive] = i
		if s.Deleted || s.Founder > 0 || !s.Changing && time.Now().Before(i.next) {
			continue
		}
		i.next = time.Now().Add(inspectEvery)
		switch err := i.inspect(ctx, s.Name); {
		case err == nil, ctx.Err() != nil:
		case postgres.IsFull(err), postgres.IsWrongPassword(err):
			l.Log.Warn("cannot log in to a PostgreSQL server, retrying", "server", s.Name, "error", err, failures.HasCondition)
		default:
			l.Log.Warn("cannot inspect a PostgreSQL server, retrying", "server", s.Name, "error", err)
		}
	}
	return next
}

func (i *inspector) inspect(ctx context.Context, name string) error {
	limited, cancel := context.WithTimeout(ctx, workTimeout)
	defer cancel()
	now, s, cluster, err := keeper{Controller: i.Controller}.look(limited, name)
	if _, leads := s.Primary(); err != nil || !leads {
		return err
	}
	var found Findings
	var incomplete error // does not hold up the settings
	loaded, pending := true, false
	failed := eachCopy(limited, now, s, func(c api.PostgresCopy, session postgres.Session) error {
		if c.State == api.CopyPrimary {
			incomplete = i.inspectPrimary(limited, session, &found)
		}
		has, waits, err := session.HasSettings(limited)
		loaded, pending = loaded && has, pending || waits
		return errors.Join(err, i.adoptOrUndo(limited, session))
	})
	found.LockedOut = found.LockedOut || postgres.IsWrongPassword(failed)
	if postgres.IsFull(failed) {
		found.add(condition(api.CodePostgresConnections, name, "all its connections are in use").WithNext("use smaller pools"))
	}
	maps.DeleteFunc(i.undone, func(_ string, at time.Time) bool { return time.Since(at) > undoneFor })
	for _, why := range slices.Sorted(maps.Keys(i.undone)) {
		found.add(condition(api.CodePostgresAltered, name, "devctl has undone ALTER SYSTEM for %s", why))
	}
	next, due := cluster.NextRestart(s.PostgresServer)
	whole := !slices.ContainsFunc(s.Copies, lags)
	if due && !whole {
		found.add(condition(api.CodePostgresRestartDue, name, "some settings need a restart, which waits until all members are in sync"))
	}
	ready := failed == nil && whole && loaded && applied(now, s)
	err = errors.Join(incomplete, failed, i.store(ctx, s, found, ready && !due && !pending))
	// An upgrade replaces nodes, which restarts their copies anyway.
	upgrading := slices.ContainsFunc(now.Nodes, func(n api.NodeRecord) bool { return n.Version != now.Nodes[0].Version })
	if !ready || !due || upgrading && !s.Changing {
		i.restart = api.PostgresCopy{}
		return err
	}
	return errors.Join(err, i.restartCopy(ctx, now, s, cluster, next))
}

// restartCopy only acts when two inspections agree, because Patroni's reports lag.
func (i *inspector) restartCopy(ctx context.Context, now kind.State, s Server, cluster postgres.Cluster, c api.PostgresCopy) error {
	if i.restart != c {
		i.restart = c
		return nil
	}
	i.restart = api.PostgresCopy{}
	if c.State == api.CopyPrimary {
		m := move{reason: "its settings need a restart", from: c.Number}
		if !cluster.RestartsPrimaryFirst() {
			m.next, _ = bestReplica(now, s.PostgresServer)
		}
		i.mover.start(ctx, i.Controller, now, s, cluster, m)
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, workTimeout)
	defer cancel()
	i.Log.Info("restarting PostgreSQL for its settings", "server", s.Name, "node", c.Node)
	node, _ := now.Node(c.Node)
	return s.admin().Restart(ctx, i.Nodes, node.Address)
}

// eachCopy calls use for the copies that are in sync, the primary last.
func eachCopy(ctx context.Context, now kind.State, s Server, use func(api.PostgresCopy, postgres.Session) error) error {
	var errs []error
	for _, state := range []string{api.CopyReplica, api.CopyPrimary} {
		for _, c := range s.Copies {
			if c.State != state {
				continue
			}
			node, _ := now.Node(c.Node)
			session, err := s.adminIn(now).Connect(ctx, node.Address)
			if err == nil {
				err = use(c, session)
				session.Close(ctx)
			}
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

func (i *inspector) inspectPrimary(ctx context.Context, session postgres.Session, found *Findings) error {
	name := session.Server.Name
	used, limit, err := session.Connections(ctx)
	if err != nil {
		return err
	}
	if used*10 >= limit*9 {
		c := condition(api.CodePostgresConnections, name, "90%% or more of its %d connections for clients are in use", limit)
		found.add(c.WithNext("use smaller pools, or run: devctl postgres update %s --set max_connections=N", name))
	}
	changed, err := session.ChangedPasswords(ctx)
	if err != nil {
		return err
	}
	for _, user := range changed {
		if user == postgres.Replicator {
			found.LockedOut = true
			continue
		}
		c := condition(api.CodePostgresAltered, name, "the password of %s was changed in SQL, so its URL is refused", user)
		found.add(c.WithNext("set a new one: devctl postgres rotate %s/%s", name, user))
	}
	taken, err := session.CompleteDatabases(ctx, i.collated)
	for _, database := range taken {
		c := condition(api.CodePostgresAltered, name, "its database %s belongs to another user", database)
		found.add(c.WithNext("drop it, or change its owner"))
	}
	return errors.Join(err, session.Exempt(ctx))
}

// adoptOrUndo leaves nothing of ALTER SYSTEM on a copy.
func (i *inspector) adoptOrUndo(ctx context.Context, session postgres.Session) error {
	refused, err := adopt(ctx, i.Controller, session)
	if err != nil || len(refused) == 0 {
		return err
	}
	for name, why := range refused {
		if err := session.ResetAltered(ctx, name); err != nil {
			return err
		}
		i.Log.Warn("ALTER SYSTEM was undone", "server", session.Server.Name, "setting", name, "reason", why)
		i.undone[fmt.Sprintf("%.80q: %v", name, why)] = time.Now()
	}
	return session.Reload(ctx)
}

// store saves what an inspection of s has found. settled means that all copies run with its settings.
func (i *inspector) store(ctx context.Context, s Server, found Findings, settled bool) error {
	if slices.Equal(found.Conditions, s.Conditions) && found.LockedOut == s.LockedOut && !(s.Changing && settled) {
		return nil
	}
	return updateServer(ctx, i.Store, s.PostgresServer, func(stored *Server) {
		stored.Findings = found
		if settled && maps.Equal(stored.Settings, s.Settings) {
			stored.Changing = false
		}
	})
}
