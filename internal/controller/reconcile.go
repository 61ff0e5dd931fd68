package controller

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sync/errgroup"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/controller/assign"
	"devctl/internal/controller/events"
	"devctl/internal/controller/heartbeats"
	"devctl/internal/controller/rollout"
	"devctl/internal/controller/runs"
	"devctl/internal/controller/state"
	"devctl/internal/controller/status"
	"devctl/internal/controller/store"
	"devctl/internal/etcd/discovery"
)

const (
	debounce       = 20 * time.Millisecond  // changes come in bursts
	settledPause   = 5 * time.Second        // between two passes when there is nothing to do
	unsettledPause = time.Second            // between two passes otherwise
	hurriedPause   = 150 * time.Millisecond // between two passes while a keeper is in a hurry
	hurryFor       = 5 * time.Second        // how long the leader hurries after a keeper has asked for it
)

// reconcileLoop reconciles after every change and at regular intervals, until ctx ends or another controller leads.
func (l *leader) reconcileLoop(ctx context.Context) error {
	failing := false
	for {
		begun := time.Now()
		settled, err := l.reconcile(ctx)
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case errors.Is(err, store.ErrDeposed):
			return err
		case err != nil:
			l.Log.Warn("reconcile failed, retrying", "error", err)
		case failing:
			l.Log.Info("reconcile works again")
		}
		failing = err != nil

		pause := l.pauseAfter(settled)
		// After a slow pass, the CPUs are better used for the services that start.
		minPause := max(debounce, 4*time.Since(begun))
		minPause = min(minPause, pause, unsettledPause/2)
		if err := l.rest(ctx, minPause, pause); err != nil {
			return err
		}
	}
}

// pauseAfter returns the time between a pass and the next one, if nothing changes.
func (l *leader) pauseAfter(settled bool) time.Duration {
	switch {
	case time.Since(l.hurried) < hurryFor: // the units may be ready before their cluster is
		return hurriedPause
	case settled:
		return settledPause
	default:
		return unsettledPause
	}
}

// rest waits until the pause is over or something changes, but at least for minPause.
func (l *leader) rest(ctx context.Context, minPause, pause time.Duration) error {
	timer := time.NewTimer(pause)
	defer timer.Stop()
	begun := time.Now()

	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-timer.C:
		return nil
	case <-l.wake:
	}

	timer.Reset(minPause - time.Since(begun))
	for {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-timer.C:
			return nil
		case <-l.wake: // the burst continues, and the timer keeps running
		}
	}
}

// passResult collects the events and errors of the steps of one pass.
type passResult struct {
	events []api.Event
	errs   []error
}

func (r *passResult) record(step string, emitted []api.Event, err error) {
	r.events = append(r.events, emitted...)
	if err != nil {
		r.errs = append(r.errs, fmt.Errorf("%s: %w", step, err))
	}
}

// reconcile runs one pass. A failed step does not stop later ones. It returns all errors, joined.
func (l *leader) reconcile(ctx context.Context) (settled bool, err error) {
	cluster, err := l.Read(ctx)
	if err != nil {
		return false, err
	}
	cluster.Leading = true

	var result passResult
	err = l.forgetMachines(ctx, &cluster)
	result.record("clean up replaced machines", nil, err)

	l.scaler.Active.Store(cluster.Scales())
	cluster.Floods = l.monitor.Floods(cluster.Told.Floods, time.Now())
	cluster.Suspects = l.suspects.Among(cluster.Nodes)
	cluster.Clocks = l.monitor.Wrong(cluster.Nodes, cluster.Told.Clocks)
	l.Ahead.Store(int64(cluster.Clocks[l.Self.Name]))

	if cluster.Deployment != nil {
		l.reconcileDeployment(ctx, &cluster, &result)
	}

	now := cluster.Now(l.Self.Name, time.Now())
	health := status.WithVerdict(status.Of(cluster, l.Self.Stack, now), cluster, now, nil)
	err = l.teller.Tell(ctx, cluster, health, result.events)
	result.record("publish events", nil, err)
	err = errors.Join(result.errs...)

	// An outage can last days, so a deployment that is applied during one needs a snapshot too.
	appliedDuringOutage := health.Applied && len(health.Missing) > 0
	l.snapshots.Settled.Store(err == nil && (health.Settled || appliedDuringOutage))

	timersRun := rollout.TriesEnvironments(cluster) || slices.ContainsFunc(cluster.Assignments, api.Assignment.Retires)
	return health.Settled && !timersRun, err
}

// reconcileDeployment runs the steps of a pass that need a deployment. They update cluster.
func (l *leader) reconcileDeployment(ctx context.Context, cluster *state.State, result *passResult) {
	if cluster.Deployed != cluster.Told.Deployed {
		result.events = append(result.events, events.OfDeployment(cluster.Deployed))
	}

	// Keepers come first. Whether the next unit may change depends on its service as it is now, and not as it was one
	// pass ago.
	for _, keeper := range l.Keepers {
		if keeper.Pass != nil {
			emitted, err := keeper.Pass(ctx, l.forKeepers(), cluster.ForKeepers(l.Now()))
			result.record("run a keeper", emitted, err)
		}
	}

	emitted, err := l.judge.Pass(ctx, cluster)
	result.record("evaluate rollouts", emitted, err)
	emitted, err = runs.Keep(ctx, l.Term, cluster)
	result.record("schedule tasks", emitted, err)

	err = l.keepCertificate(ctx, *cluster)
	result.record("renew the endpoint's certificate", nil, err)
	err = l.con.users.PublishSSHKeys(ctx, l.Term, *cluster)
	result.record("publish SSH keys", nil, err)

	emitted, err = l.spares.Pass(ctx, cluster)
	result.record("scale spares", emitted, err)
	observed := l.judge.Observed(*cluster)
	emitted, err = assign.Pass(ctx, l.Term, l.guard.Admit, l.con.nodes.Grant, cluster, observed)
	result.record("assign units", emitted, err)
	err = assign.PublishPlacement(ctx, l.Term, *cluster)
	result.record("publish the placement", nil, err)

	err = l.snapshots.SaveLatest(*cluster)
	result.record("prepare for a restore", nil, err)
	emitted, err = l.keepPasswords(ctx, cluster)
	result.record("rotate passwords", emitted, err)
}

// watch wakes the loop when something changes that may need action. It is only a trigger: the loop reads everything
// again, and also runs without it. If a watch misses something, the loop finds it a little later.
func (l *leader) watch(ctx context.Context) error {
	prefixes := []string{
		discovery.DeploymentKey, discovery.NodesPrefix, discovery.AssignmentsPrefix, discovery.RunsKey,
		discovery.DrainedKey, discovery.ScalingKey, discovery.SparesKey, discovery.ChangesPrefix,
	}
	for _, keeper := range l.Keepers {
		if keeper.Wakes {
			prefixes = append(prefixes, keeper.Key.String())
		}
	}

	var g errgroup.Group
	for _, prefix := range prefixes {
		g.Go(func() error { return l.watchPrefix(ctx, prefix) })
	}
	return g.Wait()
}

func (l *leader) watchPrefix(ctx context.Context, prefix string) error {
	beats := map[string]string{} // the relevant content of each node's heartbeats
	matters := func(event *clientv3.Event) bool { return heartbeats.Matters(beats, event) }

	for {
		changes := l.Etcd.Watch(clientv3.WithRequireLeader(ctx), prefix, clientv3.WithPrefix(), clientv3.WithCreatedNotify())
		for resp := range changes {
			for _, event := range resp.Events {
				l.noteHeartbeat(event)
			}
			if resp.Created || slices.ContainsFunc(resp.Events, matters) {
				l.wake.Send()
			}
		}

		if err := backoff.Sleep(ctx, unsettledPause); err != nil {
			return err
		}
	}
}

// noteHeartbeat counts a change of a node's key, and notes that the node is alive if its record is valid.
func (l *leader) noteHeartbeat(event *clientv3.Event) {
	key := string(event.Kv.Key)
	node, ofNode := strings.CutPrefix(key, discovery.NodesPrefix)
	if !ofNode {
		return
	}
	l.monitor.Count(node, event.Kv.Value)

	var record api.NodeRecord
	if event.Type != mvccpb.PUT || json.Unmarshal(event.Kv.Value, &record) != nil || key != discovery.NodeKey(record.Name) {
		return
	}
	l.monitor.Hear(record, time.Now())
	l.suspects.Hear(record.Name, time.Now())
}

// forgetMachines removes the records about machines that are gone. It updates cluster.
func (l *leader) forgetMachines(ctx context.Context, cluster *state.State) error {
	for _, node := range cluster.Nodes {
		if last, known := cluster.Told.Nodes[node.Name]; known && last.ID != node.ID {
			cluster.Told.ForgetFaults(node.Name)
			l.monitor.Forget(node.Name)
		}
	}

	stale := maps.Clone(cluster.Drains)
	maps.DeleteFunc(stale, func(node, machine string) bool { return !cluster.Gone(node, machine) })
	if len(stale) == 0 {
		return nil
	}

	err := store.Change(ctx, l, discovery.DrainedKey, func(stored *map[string]string) {
		maps.DeleteFunc(*stored, func(node, machine string) bool { return stale[node] == machine })
	})
	if err != nil {
		return fmt.Errorf("forget the drains of old machines: %w", err)
	}
	return nil
}
