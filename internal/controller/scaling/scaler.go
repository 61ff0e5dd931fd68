// Package scaling changes how many workers, spare nodes and instances run, and drains workers before they end.
package scaling

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"sync/atomic"
	"time"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/base/failures"
	"devctl/internal/controller/autoscale"
	"devctl/internal/controller/fleet"
	"devctl/internal/controller/state"
	"devctl/internal/controller/store"
	"devctl/internal/etcd/discovery"
)

const (
	scaleInterval = 10 * time.Second // between two measurements
	scaleTimeout  = 2 * time.Minute  // of one round, with its requests to the cloud
	// unmeasuredRounds is after how many rounds a worker without measurements is a problem.
	unmeasuredRounds = 6
)

// Scaler lets workers and services follow the load during one term.
type Scaler struct {
	*store.Term
	Workers  fleet.Workers // nil if the controllers do not manage their number
	Usage    func(context.Context, []api.NodeRecord) map[string]api.NodeUsage
	TakeTurn TakeTurn
	Active   atomic.Bool // the leader's last pass has found something to scale
	memory
}

// memory is what a round passes on to the next one.
type memory struct {
	readings   map[string]api.NodeUsage // of the last round
	unmeasured map[string]int           // rounds in a row, by worker
	pool       autoscale.Workers
	services   map[string]*autoscale.Service
	refused    bool // the cloud has refused the last change
}

// Run scales until ctx ends. It runs on its own, because slow agents and clouds must not delay failovers.
// An interval of zero means the usual one.
func (sc *Scaler) Run(ctx context.Context, interval time.Duration) error {
	for backoff.Sleep(ctx, cmp.Or(interval, scaleInterval)) == nil {
		if !sc.Active.Load() {
			sc.memory = memory{}
		} else if err := sc.round(ctx, sc.Now()); err != nil && ctx.Err() == nil {
			sc.Log.Warn("cannot follow the load, retrying", "error", err, failures.HasCondition)
		}
	}
	return context.Cause(ctx)
}

// round measures and decides once. It stores its decisions before it changes a machine.
func (sc *Scaler) round(ctx context.Context, now time.Time) error {
	ctx, cancel := context.WithTimeout(ctx, scaleTimeout)
	defer cancel()

	cluster, err := sc.Read(ctx)
	if err != nil || cluster.Deployment == nil {
		sc.memory = memory{} // the time without a quorum does not count as idle
		return err
	}
	cluster.Leading = true

	load := sc.measure(ctx, cluster)
	next := state.Scaling{Services: sc.scaleServices(load, now)}

	var change func() error
	var workersErr error
	if cluster.Deployment.Autoscale != nil {
		change, workersErr = sc.scaleWorkers(ctx, load, &next, now)
	}
	if workersErr != nil {
		sc.pool = autoscale.Workers{}
		next.Problem = "cannot count the workers in the cloud; see why: devctl logs devctl-controller"
		if refusal, ok := errors.AsType[*api.Error](workersErr); ok {
			next.Problem = "the workers cannot follow the load: " + refusal.Message
			workersErr = nil
		}
	}

	sc.refused = sc.refused && change != nil
	if sc.refused {
		next.Problem = "cannot change the number of workers; see why: devctl logs devctl-controller"
	}
	next.Problem = cmp.Or(next.Problem, sc.unmeasuredProblem(load))
	saveErr := sc.save(ctx, cluster, next)
	if err := errors.Join(workersErr, saveErr); err != nil || change == nil {
		return err
	}

	if err := sc.Confirm(ctx); err != nil {
		return err
	}
	err = change()
	sc.refused = err != nil
	return err
}

// save stores decisions, unless the deployment or the floor has changed since cluster was read.
func (sc *Scaler) save(ctx context.Context, cluster state.State, next state.Scaling) error {
	if reflect.DeepEqual(next, cluster.Scaling) {
		return nil
	}
	return store.Update(ctx, sc, discovery.ScalingKey, func(stored *state.Scaling) error {
		if stored.Floor != cluster.Scaling.Floor {
			return errors.New("the minimum number of workers has just changed")
		}
		*stored = next
		return nil
	}, store.SameDeployment(cluster))
}

// measure returns the load of the workers since the last round.
func (sc *Scaler) measure(ctx context.Context, cluster state.State) measured {
	workers := slices.DeleteFunc(slices.Clone(cluster.Nodes), func(n api.NodeRecord) bool { return n.Role != api.RoleWorker })
	m := measured{State: cluster, readings: sc.Usage(ctx, workers), loads: map[string]api.Load{}}
	unmeasured := map[string]int{}
	for _, n := range workers {
		if load, known := m.readings[n.Name].Since(sc.readings[n.Name]); known {
			m.loads[n.Name] = load
		} else {
			unmeasured[n.Name] = sc.unmeasured[n.Name] + 1
		}
		for unit := range m.readings[n.Name].Units {
			if !cluster.Units[n.Name][unit].Ready() { // the work of a start is not load, so the next round has nothing to compare
				delete(m.readings[n.Name].Units, unit)
			}
		}
	}

	sc.readings = m.readings
	sc.unmeasured = unmeasured
	return m
}

func (sc *Scaler) unmeasuredProblem(m measured) string {
	for _, n := range m.Nodes {
		if sc.unmeasured[n.Name] >= unmeasuredRounds && len(m.ScalingStatus()) > 0 {
			return n.Name + " does not report its processor use, which holds up scaling"
		}
	}
	return ""
}

// scaleServices returns the decisions for the services that follow the load.
func (sc *Scaler) scaleServices(m measured, now time.Time) map[string]state.Decision {
	out := map[string]state.Decision{}
	kept := map[string]*autoscale.Service{}
	used := m.byService()
	changed := m.Changed()

	for _, service := range m.Target().Services {
		if service.Autoscale == nil {
			continue
		}
		name := service.Name
		last := m.Scaling.Services[name]
		if !service.Control.Stopped {
			for i := range used[name] {
				used[name][i] *= 100 / cmp.Or(service.CPUs, 1)
			}
			kept[name] = cmp.Or(sc.services[name], &autoscale.Service{})
			count, reason := kept[name].Next(now, *service.Autoscale, service.Instances, used[name], slices.Contains(changed, name))
			last.Count = count
			if reason != "" {
				last.Message = fmt.Sprintf("%s scales from %d to %d: %s", name, service.Instances, count, reason)
				last.Time = now
			}
		}
		out[name] = last
	}

	sc.services = kept
	if len(out) == 0 {
		return nil // as after decoding
	}
	return out
}

// scaleWorkers adds the decision about the workers to next. It returns the change of their machines, or nil.
func (sc *Scaler) scaleWorkers(ctx context.Context, m measured, next *state.Scaling, now time.Time) (change func() error, err error) {
	next.Workers = m.Scaling.Workers
	next.Progress = m.Scaling.Progress
	next.Floor = m.Scaling.Floor

	group := sc.Workers
	if m.Deployment.Workers == nil {
		group = spareWorkers{sc.Term, m.State}
	} else if group == nil {
		return nil, &api.Error{Message: "no controller can change their number"}
	}

	machines, wanted, err := group.Machines(ctx)
	if err != nil {
		return nil, err
	}

	leaving, live := m.Node(next.Progress.Leaving)
	switch {
	case next.Progress.Leaving == "":
	case !live || !m.Expects(leaving.Name):
		next.Progress = autoscale.Progress{}
	case !slices.Contains(machines, leaving.ID):
		return nil, nil // it stays drained while its machine shuts down
	}

	step := sc.pool.Next(now, m.stack(machines, wanted), next.Progress)
	next.Progress = step.Progress
	switch {
	case step.Grow > 0 && rolling(m.State):
		next.Problem = "more workers are needed, but their update has not finished: `devctl up` continues it"
		return nil, nil
	case step.Grow > 0:
		change = func() error { return group.Resize(ctx, step.Grow) }
	case step.Remove && hasUnsentLogs(ctx, sc.Store, leaving):
		return nil, nil // it stays drained, and a later round asks again
	case step.Remove && sc.TakeTurn.of(ctx, m.State, []string{leaving.ID}) != nil:
		return nil, nil // likewise
	case step.Remove:
		change = func() error { return group.End(ctx, leaving.ID) }
	case step.Limited:
		next.Problem = "the load needs more workers: raise devctl:nodes.worker.max in the spec and run `devctl up`"
	}

	sameRemoval := step.Remove && step.Message == next.Workers.Message
	sameGrowth := step.Grow > 0 && step.Grow == next.Workers.Count
	if step.Message != "" && !sameRemoval && !sameGrowth {
		next.Workers = state.Decision{Count: step.Grow, Message: step.Message, Time: now}
	}
	return change, nil
}
