package scaling

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/controller/state"
	"devctl/internal/controller/store"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds/capacity"
	"devctl/internal/kinds/kind"
	"devctl/internal/planner"
	"devctl/units"
)

// Spares starts and stops the machines of spare nodes. Their volumes always stay.
type Spares interface {
	// Set starts the spares that are true and stops those that are false. It leaves others as they are, and does not wait.
	Set(ctx context.Context, on map[string]bool) error
}

const (
	// A spare stops when it was not needed for this long. A cloud takes minutes to start it again.
	localSpareIdle, cloudSpareIdle = 30 * time.Second, 10 * time.Minute
	// spareGrace is how long a new leader stops no spare. After a restore of etcd, it may not know yet what they run.
	spareGrace = 30 * time.Second
	// sparesResync is how often the leader repeats its decision. `up` or a former leader may have changed a group.
	sparesResync = time.Minute
	sparesRetry  = 10 * time.Second // after a failure
)

// nextSpares returns the names of the spares that should be on. It updates lastNeeded.
func nextSpares(cluster state.State, lastNeeded map[string]time.Time, now time.Time) []string {
	if len(cluster.Deployment.Spares) == 0 {
		return nil
	}

	deployment, current := planner.Sorted(cluster.Target(), cluster.Assignments)
	idle := localSpareIdle
	if deployment.Facts().Rented {
		idle = cloudSpareIdle
	}
	neededNow := capacity.NeededSpares(deployment, current, cluster.Spares)

	var on []string
	for _, spare := range deployment.Spares {
		_, live := cluster.Node(spare.Name)
		isOn := slices.Contains(cluster.Spares, spare.Name)
		if capacity.SparesFollowLoad(&deployment.Deployment) {
			delete(lastNeeded, spare.Name)
			// Only the scaler stops it, after a drain. A worker with instances becomes a spare when the minimum is lowered.
			if isOn || live && hasInstances(cluster, spare.Name) {
				on = append(on, spare.Name)
				continue
			}
		}

		if live && !slices.Contains(deployment.Nodes, spare) {
			continue // its machine is about to stop, so it must not get a server
		}
		if slices.Contains(neededNow, spare.Name) || isOn && lastNeeded[spare.Name].IsZero() {
			lastNeeded[spare.Name] = now
		}
		if now.Sub(lastNeeded[spare.Name]) < idle {
			on = append(on, spare.Name)
		}
	}
	return on
}

// spareMachines returns the argument of Spares.Set. A machine only stops after its last assignment is gone.
// The log sender does not count: it runs until the machine has stopped.
func spareMachines(s state.State, mayStop bool) map[string]bool {
	out := map[string]bool{}
	for _, n := range s.Deployment.Spares {
		on := slices.Contains(s.Spares, n.Name)
		keeps := func(a api.Assignment) bool { return a.Node == n.Name && a.Unit != units.LogSenderName }
		if on || mayStop && !slices.ContainsFunc(s.Assignments, keeps) {
			out[n.Name] = on
		}
	}
	return out
}

// SpareKeeper decides during one term which spares are on.
type SpareKeeper struct {
	*store.Term
	since    time.Time            // of the election
	needed   map[string]time.Time // when each spare was last needed
	switches chan map[string]bool // from Pass to Run
}

// NewSpareKeeper returns the keeper for a term that starts now.
func NewSpareKeeper(term *store.Term) *SpareKeeper {
	return &SpareKeeper{term, time.Now(), map[string]time.Time{}, make(chan map[string]bool)}
}

// Pass stores which spares should be on, updates cluster, and passes the decision to Run.
func (k *SpareKeeper) Pass(ctx context.Context, cluster *state.State) (emitted []api.Event, err error) {
	if next := nextSpares(*cluster, k.needed, time.Now()); !slices.Equal(next, cluster.Spares) {
		if err := storeSpares(ctx, k.Term, *cluster, next); err != nil {
			return nil, err
		}

		for _, spare := range cluster.Deployment.Spares {
			wasOn := slices.Contains(cluster.Spares, spare.Name)
			isOn := slices.Contains(next, spare.Name)
			event := api.Event{Level: kind.Info, Node: spare.Name}
			switch {
			case isOn && !wasOn && !hasInstances(*cluster, spare.Name):
				event.Message = spare.Name + " starts: " + capacity.SpareReason
			case wasOn && !isOn:
				event.Message = spare.Name + " stops: it is empty, and other nodes have enough room"
			default:
				continue
			}
			emitted = append(emitted, event)
		}
		cluster.Spares = next
	}

	select {
	case k.switches <- spareMachines(*cluster, time.Since(k.since) > spareGrace):
	default: // Run is busy, and gets the decision of a later pass
	}
	return emitted, nil
}

// storeSpares stores which spares should be on, unless that has changed since s.
func storeSpares(ctx context.Context, term *store.Term, s state.State, on []string) error {
	err := store.Update(ctx, term, discovery.SparesKey, func(stored *[]string) error {
		if !slices.Equal(*stored, s.Spares) {
			return errors.New("they have just changed")
		}
		*stored = on
		return nil
	})
	if err != nil {
		return fmt.Errorf("store which spare nodes run: %w", err)
	}
	return nil
}

// spareWorkers are the Workers of a local stack, as of a state. Their number changes with the spares that are on.
type spareWorkers struct {
	term *store.Term
	s    state.State
}

func (g spareWorkers) Machines(context.Context) (ids []string, wanted int, err error) {
	workers := new(g.s.Deployment.WithSpares(g.s.Spares)).ServiceWorkers()
	for _, w := range workers {
		if n, live := g.s.Node(w.Name); live {
			ids = append(ids, n.ID)
		}
	}
	return ids, len(workers), nil
}

// Resize only adds spares. It skips those whose machines are about to stop.
func (g spareWorkers) Resize(ctx context.Context, count int) error {
	on, regular := slices.Clone(g.s.Spares), len(g.s.Deployment.ServiceWorkers())
	for _, n := range g.s.Deployment.Spares {
		if _, live := g.s.Node(n.Name); !live && !slices.Contains(on, n.Name) && regular+len(on) < count {
			on = append(on, n.Name)
		}
	}
	return storeSpares(ctx, g.term, g.s, on)
}

func (g spareWorkers) End(ctx context.Context, id string) error {
	return storeSpares(ctx, g.term, g.s, slices.DeleteFunc(slices.Clone(g.s.Spares), func(name string) bool {
		n, live := g.s.Node(name)
		return live && n.ID == id
	}))
}

// Run starts and stops machines until ctx ends. It runs on its own, because a slow cloud must not delay failovers.
func (k *SpareKeeper) Run(ctx context.Context, spares Spares) error {
	var last map[string]bool
	var done time.Time
	for {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case on := <-k.switches:
			if maps.Equal(on, last) && time.Since(done) < sparesResync {
				continue
			}
			last, done = on, time.Now()
			if err := k.setSpares(ctx, spares, on); err != nil && ctx.Err() == nil {
				k.Log.Warn("cannot start or stop spare nodes, retrying", "error", err)
				done = time.Time{}
				_ = backoff.Sleep(ctx, sparesRetry) // the loop notices the end of ctx
			}
		}
	}
}

func (k *SpareKeeper) setSpares(ctx context.Context, spares Spares, on map[string]bool) error {
	ctx, cancel := context.WithTimeout(ctx, sparesResync)
	defer cancel()
	if err := k.Confirm(ctx); err != nil {
		return err
	}
	return spares.Set(ctx, on)
}
