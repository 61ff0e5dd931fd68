package postgresservers

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/services/holds"
	"devctl/internal/postgres"
)

const (
	// checkpointTimeout and fillTimeout limit the preparations, during which clients still work.
	checkpointTimeout = 2 * time.Minute
	fillTimeout       = 10 * time.Second
	// quietTime is how long running transactions may take once new clients wait.
	quietTime = time.Second
	// yieldTimeout is how long clients are held for the planner, which restarts no primary while a replica lags.
	yieldTimeout = 5 * time.Second
	yieldPause   = 100 * time.Millisecond
	// moveTimeout is how long clients are held at most.
	moveTimeout = time.Minute
	// afterMove and afterFailure are the pauses before the next move of a server. Patroni's reports lag, and a move
	// that keeps failing must not hold the clients all the time.
	afterMove    = 3 * time.Second
	afterFailure = 15 * time.Second
)

// mover takes all planned stops of primaries on one controller, one at a time for each server.
type mover struct {
	busy sync.Map // IDs of servers
}

func (mv *mover) moves(s Server) bool {
	_, busy := mv.busy.Load(s.ID)
	return busy
}

// start begins a move, unless the server has one. It reports whether it has begun.
func (mv *mover) start(ctx context.Context, c kind.Controller, now kind.State, s Server, cluster postgres.Cluster, m move) bool {
	if _, busy := mv.busy.LoadOrStore(s.ID, true); busy {
		return false
	}
	go func() {
		defer mv.busy.Delete(s.ID)
		c.Log.Info("moving a PostgreSQL primary", "server", s.Name, "reason", m.reason, "to", m.next.Node)
		pause := afterMove
		if err := (moving{Controller: c, move: m, now: now, server: s}).run(ctx, cluster); err != nil {
			c.Log.Warn("cannot move a PostgreSQL primary", "server", s.Name, "error", err)
			pause = afterFailure
		}
		_ = backoff.Sleep(ctx, pause) // the next leader has its own pauses
	}()
	return true
}

// startDue begins the moves that the servers need now.
func (k keeper) startDue(ctx context.Context, l kind.Leader) {
	now, err := l.Look(ctx)
	if err != nil {
		return // the next pass asks again
	}
	for _, s := range Key.In(now.Values).All {
		cluster, err := Observe(ctx, l.Controller, now, &s)
		if err != nil || s.Deleted {
			continue
		}
		if m, due := dueMove(now, s, cluster.Leader()); due {
			k.mover.start(ctx, l.Controller, now, s, cluster, m)
		}
	}
}

// moving is a move in progress.
type moving struct {
	kind.Controller
	move
	now    kind.State
	server Server
}

// run holds new clients, lets running work end, stops the primary, and releases the clients when a copy takes writes.
func (m moving) run(ctx context.Context, cluster postgres.Cluster) error {
	address, err := cluster.Address(m.from)
	if err != nil {
		return err
	}

	admin := m.server.adminIn(m.now)
	session, err := admin.Connect(ctx, address)
	if err != nil {
		m.Log.Warn("cannot log in to a PostgreSQL primary, moving it without a hold", "server", m.server.Name, "error", err)
		ctx, cancel := context.WithTimeout(ctx, moveTimeout)
		defer cancel()
		return m.stop(ctx, address)
	}
	defer session.Close(ctx)

	if err := m.prepare(ctx, session); err != nil {
		m.Log.Warn("cannot prepare a PostgreSQL primary for its move", "server", m.server.Name, "error", err)
	}
	if err := m.checkSuccessor(ctx); err != nil {
		return err
	}
	return m.stopInHold(ctx, session, address)
}

// checkSuccessor keeps clients from waiting in vain. The preparations may have taken minutes.
func (m moving) checkSuccessor(ctx context.Context) error {
	now, err := m.Look(ctx)
	if err != nil {
		return fmt.Errorf("read the stack's state: %w", err)
	}
	if m.next.Number > 0 && !now.Live(m.next.Node) {
		return fmt.Errorf("%s, which should take over, no longer responds", m.next.Node)
	}
	return nil
}

func (m moving) stopInHold(ctx context.Context, session postgres.Session, address string) error {
	limited, cancel := context.WithTimeout(ctx, moveTimeout)
	defer cancel()
	ctx, fail := context.WithCancelCause(limited)
	defer fail(nil)

	var stopping sync.WaitGroup // Patroni answers up to a second after the clients can continue
	defer stopping.Wait()

	return holds.Of(m.Controller, m.now, m.server.Port).During(ctx, func() (string, error) {
		if err := session.AwaitQuiet(ctx, quietTime); err != nil {
			return "", err
		}

		stopping.Go(func() {
			if err := m.stop(ctx, address); err != nil {
				fail(err)
			}
		})
		if err := session.AwaitStop(ctx); err != nil {
			return "", fmt.Errorf("stop the primary: %w", err)
		}
		return m.awaitPrimary(ctx, m.server.adminIn(m.now))
	})
}

// prepare shortens the stop. A step that takes too long continues in its own session, and holds up nothing.
func (m moving) prepare(ctx context.Context, primary postgres.Session) error {
	ctx, cancel := context.WithTimeout(ctx, checkpointTimeout)
	defer cancel()
	session, err := primary.Another(ctx)
	if err != nil {
		return err
	}
	defer session.Close(ctx)
	_, notAdopted := adopt(ctx, m.Controller, session)
	if err := session.Checkpoint(ctx); err != nil || len(m.server.Copies) == 1 || m.diskIsFull() {
		return errors.Join(notAdopted, err)
	}
	ctx, cancel = context.WithTimeout(ctx, fillTimeout)
	defer cancel()
	return errors.Join(notAdopted, session.FillSegment(ctx))
}

func (m moving) diskIsFull() bool {
	primary, _ := m.server.Primary()
	node, _ := m.now.Node(primary.Node)
	return node.RunsOutOfRoom()
}

// stop makes the primary at this address stop. If no replica takes over before a new unit, the planner may go ahead.
func (m moving) stop(ctx context.Context, address string) error {
	admin := m.server.admin()
	switch {
	case m.next.Number > 0:
		err := admin.SwitchOver(ctx, m.Nodes, address, m.from, m.next.Number)
		if err == nil || !m.newUnit {
			return err
		}
		m.Log.Warn("no replica takes over, restarting a PostgreSQL primary", "server", m.server.Name, "error", err)
	case !m.newUnit:
		return admin.Restart(ctx, m.Nodes, address)
	}
	return m.yield(ctx)
}

// yield lets the planner restart the primary. It takes that back if the planner does not, because a later restart would
// have no hold.
func (m moving) yield(ctx context.Context) error {
	if err := m.setYielded(ctx, true); err != nil {
		return err
	}

	waiting, cancel := context.WithTimeout(ctx, yieldTimeout)
	defer cancel()
	for range backoff.Ticks(waiting, yieldPause) {
		if m.isRestarting(waiting) {
			return nil
		}
	}

	if err := m.setYielded(ctx, false); err != nil || m.isRestarting(ctx) {
		return err
	}
	return errors.New("it cannot restart until all replicas are in sync")
}

func (m moving) setYielded(ctx context.Context, yielded bool) error {
	return updateServer(ctx, m.Store, m.server.PostgresServer, func(stored *Server) { stored.Yielded = yielded })
}

func (m moving) isRestarting(ctx context.Context) bool {
	now, err := m.Look(ctx)
	return err == nil && !hasOldUnit(now, m.server.PostgresServer)
}

// awaitPrimary returns the node of the copy that takes writes.
func (m moving) awaitPrimary(ctx context.Context, admin postgres.Admin) (string, error) {
	hosts := lists.Filter(m.now.Nodes, func(n api.NodeRecord) bool {
		_, has := m.server.CopyOn(n.Name)
		return has
	})
	address, err := admin.AwaitPrimary(ctx, lists.Map(hosts, func(n api.NodeRecord) string { return n.Address }))
	primary, _ := lists.Find(hosts, func(n api.NodeRecord) bool { return n.Address == address })
	return primary.Name, err
}
