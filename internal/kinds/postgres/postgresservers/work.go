package postgresservers

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
	"devctl/internal/postgres"
)

const (
	workPause = time.Second
	// workTimeout limits the work for one server, so that a primary that hangs does not hold up the others for long.
	workTimeout = 30 * time.Second
	// loginTimeout is how long a request waits for a primary.
	loginTimeout = 5 * time.Second
	// startPatience is how long a replica may try to start without the primary's WAL. Until it has started, it does not say which it needs.
	startPatience = 5 * time.Minute
)

// repairs is what the leader remembers between two rounds of work.
type repairs struct {
	kind.Leader
	stalled map[string]stall  // by the copy's volume
	errors  map[string]string // the last one by the server's ID, so that it is logged once
}

// stall is how long a replica has been at one position in the WAL, while a primary was there.
type stall struct {
	position    int64
	since, seen time.Time
}

// next returns the stall after another look. It starts again if the replica has moved, or if the looks were interrupted, because there
// was no primary or no etcd.
func (s stall) next(position int64, now time.Time) stall {
	if position != s.position || now.Sub(s.seen) > workTimeout {
		s = stall{position: position, since: now}
	}
	s.seen = now
	return s
}

// work does what needs a connection to the copies. It rests while no server lacks anything.
func (k keeper) work(ctx context.Context, l kind.Leader) error {
	var others sync.WaitGroup // they end with the same cause
	defer others.Wait()
	others.Go(func() { _ = k.present.Serve(ctx, func() { inspectAll(ctx, l, k.mover) }) })
	others.Go(func() { _ = k.moving.Serve(ctx, func() { k.startDue(ctx, l) }) })
	return k.lacking.Serve(ctx, func() {
		r := repairs{Leader: l, stalled: map[string]stall{}, errors: map[string]string{}}
		for ctx.Err() == nil && r.round(ctx) {
			k.opening.Wait(ctx, workPause)
		}
	})
}

// round looks after each server once. It reports whether one may still lack something.
func (r repairs) round(ctx context.Context) (again bool) {
	now, err := r.Look(ctx)
	if err != nil {
		return true
	}
	for _, s := range Key.In(now.Values).All {
		if s.Deleted || s.Problem() == "" {
			continue
		}
		again = true
		if err := r.mend(ctx, now, s); err != nil && ctx.Err() == nil && err.Error() != r.errors[s.ID] {
			r.errors[s.ID] = err.Error()
			r.Log.Warn("cannot complete a PostgreSQL server, retrying", "server", s.Name, "error", err)
		}
	}
	return again
}

func (r repairs) mend(ctx context.Context, now kind.State, s Server) error {
	ctx, cancel := context.WithTimeout(ctx, workTimeout)
	defer cancel()
	cluster, err := Observe(ctx, r.Controller, now, &s)
	primary, leads := s.Primary()
	if err != nil || !leads || s.Founder > 0 {
		return err
	}
	node, _ := now.Node(primary.Node)
	admin := s.adminIn(now)
	for _, c := range s.Copies {
		if err := r.catchUp(ctx, now, admin, cluster, c, node.Address); err != nil {
			return fmt.Errorf("repair the member on %s: %w", c.Node, err)
		}
	}
	// The first clients of a server wait for a replica, if one can come. Their commits would otherwise be on one disk.
	if !replicated(s) && replicaCanCome(now, s) && (s.Databases[0].Archive == "" || s.Restored && !s.Async) {
		return nil
	}
	return r.createDatabases(ctx, admin, node.Address)
}

func replicated(s Server) bool {
	return slices.ContainsFunc(s.Copies, func(c api.PostgresCopy) bool { return c.State == api.CopyReplica })
}

// replicaCanCome reports whether the nodes of two copies respond.
func replicaCanCome(now kind.State, s Server) bool {
	return lists.Count(s.Copies, func(c api.PostgresCopy) bool { return now.Live(c.Node) }) > 1
}

// catchUp helps a replica that is stalled, if need be with new data. primary is the address of the primary's node.
func (r repairs) catchUp(ctx context.Context, now kind.State, admin postgres.Admin, cluster postgres.Cluster, c api.PostgresCopy, primary string) (err error) {
	volume := admin.Server.Volume(c.Number)
	position, stalled := cluster.Stalled(c.Number)
	node, live := now.Node(c.Node)
	if !stalled || !live {
		delete(r.stalled, volume)
		return nil
	}
	r.stalled[volume] = r.stalled[volume].next(position, time.Now())
	hopeless := time.Since(r.stalled[volume].since) > startPatience
	switch {
	case hopeless:
	case position == 0:
		err = admin.AdvanceWAL(ctx, primary)
	default:
		hopeless, err = admin.LacksWAL(ctx, primary, position)
	}
	if err != nil || !hopeless {
		return err
	}
	delete(r.stalled, volume)
	r.Log.Info("a replica cannot catch up, copying the data again", "server", admin.Server.Name, "node", c.Node)
	return admin.Recopy(ctx, r.Nodes, node.Address)
}

func (r repairs) createDatabases(ctx context.Context, admin postgres.Admin, primary string) error {
	s := admin.Server
	var errs []error
	for _, db := range s.Databases {
		if s.HasDatabase(db.Name) {
			continue
		}
		if err := admin.CreateDatabase(ctx, primary, db.Name); err != nil {
			errs = append(errs, fmt.Errorf("create database %s: %w", db.Name, err))
			continue
		}
		errs = append(errs, updateServer(ctx, r.Store, s, func(stored *Server) {
			if at := slices.Index(stored.Databases, db); at >= 0 {
				stored.Databases[at].Archive = s.Archive
			}
		}))
	}
	return errors.Join(errs...)
}
