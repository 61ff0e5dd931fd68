package controller

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds/capacity"
	"devctl/internal/kinds/plan"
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

// expectedSpares returns the names of the spares that are part of the stack. An empty one only counts while it responds, so a
// machine that does not start holds up nothing else.
func (s state) expectedSpares() []string {
	if s.deployment == nil {
		return nil
	}
	out := capacity.UsedSpares(s.deployment.Spares, s.volumes, s.assignments)
	for _, name := range s.spares {
		if _, live := s.node(name); live && !slices.Contains(out, name) {
			out = append(out, name)
		}
	}
	return out
}

// estimateSpares adds the sizes of the spares that are not in d.Nodes. They have the machine type of their role.
func (s state) estimateSpares(d api.Deployment) {
	for _, spare := range d.Spares {
		var sizes []int64
		for _, n := range s.nodes {
			if n.Role == spare.Role && n.Memory > 0 {
				sizes = append(sizes, s.memoryForServices(api.NodeRecord{Identity: spare, Memory: n.Memory}))
			}
		}
		if len(sizes) > 0 && !slices.Contains(d.Nodes, spare) {
			d.Sizes[spare.Name] = slices.Min(sizes)
		}
	}
}

// nextSpares returns the names of the spares that should be on. needed contains when each was last needed, and is updated.
func (s state) nextSpares(needed map[string]time.Time, now time.Time) []string {
	if len(s.deployment.Spares) == 0 {
		return nil
	}
	d, current := plan.Sorted(s.target(), s.assignments)
	idle := localSpareIdle
	if d.Endpoint.Platform.Cloud() {
		idle = cloudSpareIdle
	}
	needs := capacity.NeededSpares(d, current, s.spares)
	var out []string
	for _, n := range d.Spares {
		_, live := s.node(n.Name)
		if capacity.SparesFollowLoad(&d) {
			// Only the scaler stops it, after a drain. A worker with instances becomes a spare when the minimum is lowered.
			if delete(needed, n.Name); slices.Contains(s.spares, n.Name) || live && s.hasInstances(n.Name) {
				out = append(out, n.Name)
				continue
			}
		}
		if live && !slices.Contains(d.Nodes, n) {
			continue // its machine is about to stop, so it must not get a server
		}
		if slices.Contains(needs, n.Name) || slices.Contains(s.spares, n.Name) && needed[n.Name].IsZero() {
			needed[n.Name] = now
		}
		if now.Sub(needed[n.Name]) < idle {
			out = append(out, n.Name)
		}
	}
	return out
}

// spareMachines returns the argument of Spares.Set. A machine only stops after its last assignment is gone.
func (s state) spareMachines(mayStop bool) map[string]bool {
	out := map[string]bool{}
	for _, n := range s.deployment.Spares {
		on := slices.Contains(s.spares, n.Name)
		if on || mayStop && !slices.ContainsFunc(s.assignments, func(a api.Assignment) bool { return a.Node == n.Name }) {
			out[n.Name] = on
		}
	}
	return out
}

// keepSpares stores which spares should be on, updates s, and passes the decision to runSpares.
func (l *leader) keepSpares(ctx context.Context, s *state) (news []api.Event, err error) {
	if next := s.nextSpares(l.needed, time.Now()); !slices.Equal(next, s.spares) {
		if err := l.storeSpares(ctx, *s, next); err != nil {
			return nil, err
		}
		for _, n := range s.deployment.Spares {
			switch was, is := slices.Contains(s.spares, n.Name), slices.Contains(next, n.Name); {
			case is && !was && !s.hasInstances(n.Name):
				news = append(news, api.Event{Level: levelInfo, Node: n.Name, Message: n.Name + " starts: " + capacity.SpareReason})
			case was && !is:
				news = append(news, api.Event{Level: levelInfo, Node: n.Name, Message: n.Name + " stops: it is empty, and other nodes have enough room"})
			}
		}
		s.spares = next
	}
	select {
	case l.switches <- s.spareMachines(time.Since(l.since) > spareGrace):
	default: // runSpares is busy, and gets the decision of a later pass
	}
	return news, nil
}

// storeSpares stores which spares should be on, unless that has changed since s.
func (l *leader) storeSpares(ctx context.Context, s state, on []string) error {
	err := update(ctx, l.etcd, discovery.SparesKey, func(stored *[]string) error {
		if !slices.Equal(*stored, s.spares) {
			return errors.New("they have just changed")
		}
		*stored = on
		return nil
	}, l.elected)
	if err != nil {
		return fmt.Errorf("store which spare nodes run: %w", err)
	}
	return nil
}

// spareWorkers are the Workers of a local stack, as of a state. Their number changes with the spares that are on.
type spareWorkers struct {
	l *leader
	s state
}

func (g spareWorkers) Machines(context.Context) (ids []string, wanted int, err error) {
	workers := new(g.s.deployment.WithSpares(g.s.spares)).ServiceWorkers()
	for _, w := range workers {
		if n, live := g.s.node(w.Name); live {
			ids = append(ids, n.ID)
		}
	}
	return ids, len(workers), nil
}

// Resize only adds spares. It skips those whose machines are about to stop.
func (g spareWorkers) Resize(ctx context.Context, count int) error {
	on, regular := slices.Clone(g.s.spares), len(g.s.deployment.ServiceWorkers())
	for _, n := range g.s.deployment.Spares {
		if _, live := g.s.node(n.Name); !live && !slices.Contains(on, n.Name) && regular+len(on) < count {
			on = append(on, n.Name)
		}
	}
	return g.l.storeSpares(ctx, g.s, on)
}

func (g spareWorkers) End(ctx context.Context, id string) error {
	return g.l.storeSpares(ctx, g.s, slices.DeleteFunc(slices.Clone(g.s.spares), func(name string) bool {
		n, live := g.s.node(name)
		return live && n.ID == id
	}))
}

// runSpares starts and stops machines until ctx ends. It runs on its own, because a slow cloud must not delay failovers.
func (l *leader) runSpares(ctx context.Context) error {
	var last map[string]bool
	var done time.Time
	for {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case on := <-l.switches:
			if maps.Equal(on, last) && time.Since(done) < sparesResync {
				continue
			}
			last, done = on, time.Now()
			if err := l.setSpares(ctx, on); err != nil && ctx.Err() == nil {
				l.log.Warn("cannot start or stop spare nodes, retrying", "error", err)
				done = time.Time{}
				_ = backoff.Sleep(ctx, sparesRetry) // the loop notices the end of ctx
			}
		}
	}
}

func (l *leader) setSpares(ctx context.Context, on map[string]bool) error {
	ctx, cancel := context.WithTimeout(ctx, sparesResync)
	defer cancel()
	if err := l.confirm(ctx); err != nil {
		return err
	}
	return l.spares.Set(ctx, on)
}
