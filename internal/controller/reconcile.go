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
	debounce     = 100 * time.Millisecond // changes come in bursts
	settledPause = 5 * time.Second        // between two passes when there is nothing to do
	unsettled    = time.Second            // between two passes otherwise
	busy         = 150 * time.Millisecond // between two passes while a keeper is in a hurry
	busyFor      = 5 * time.Second        // how long the leader stays busy after that
)

// reconcileLoop reconciles after every change and at regular intervals, until ctx ends or another controller leads.
func (l *leader) reconcileLoop(ctx context.Context) error {
	var failure string // of the last pass, so that a lasting one is logged once
	for {
		begun := time.Now()
		settled, err := l.reconcile(ctx)
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case errors.Is(err, store.ErrDeposed):
			return err
		case err != nil && err.Error() != failure:
			failure = err.Error()
			l.Log.Warn("reconcile failed, retrying", "error", err)
		case err == nil && failure != "":
			failure = ""
			l.Log.Info("reconcile works again")
		}
		pause := unsettled
		switch {
		case settled:
			pause = settledPause
		case time.Since(l.hurried) < busyFor:
			pause = busy
		}
		// After a slow pass, the processors are better used for the services that start.
		if err := l.rest(ctx, min(max(debounce, 4*time.Since(begun)), pause, unsettled/2), pause); err != nil {
			return err
		}
	}
}

// rest waits until the pause is over or something changes, but at least for the first duration.
func (l *leader) rest(ctx context.Context, least, pause time.Duration) error {
	timer, begun := time.NewTimer(pause), time.Now()
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-timer.C:
		return nil
	case <-l.wake:
	}
	timer.Reset(least - time.Since(begun))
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

// reconcile makes one pass. A failed step does not stop the others. It returns all errors, joined.
func (l *leader) reconcile(ctx context.Context) (settled bool, err error) {
	s, err := l.Read(ctx)
	if err != nil {
		return false, err
	}
	s.Leading = true
	errs := []error{l.forgetMachines(ctx, &s)}
	l.scaler.Active.Store(s.Scales())
	s.Floods = l.monitor.Floods(s.Told.Floods, time.Now())
	s.Suspects = l.suspects.Among(s.Nodes)
	s.Clocks = l.monitor.Wrong(s.Nodes, s.Told.Clocks)
	l.Ahead.Store(int64(s.Clocks[l.Self.Name]))
	var news []api.Event
	step := func(told []api.Event, err error) { news, errs = append(news, told...), append(errs, err) }
	if s.Deployment != nil {
		if s.Deployed != s.Told.Deployed {
			news = append(news, events.OfDeployment(s.Deployed))
		}
		// Keepers come first. Whether the next unit may change depends on its service as it is now, and not as it was one pass ago.
		for _, k := range l.Keepers {
			if k.Pass != nil {
				step(k.Pass(ctx, l.forKeepers(), s.ForKeepers(l.Now())))
			}
		}
		step(l.judge.Pass(ctx, &s))
		step(runs.Keep(ctx, l.Term, &s))
		errs = append(errs, l.keepCertificate(ctx, s), l.con.users.PublishSSHKeys(ctx, l.Term, s))
		step(l.spares.Pass(ctx, &s))
		step(assign.Pass(ctx, l.Term, l.con.nodes.Grant, &s, l.judge.Observed(s)))
		errs = append(errs, assign.PublishPlacement(ctx, l.Term, s), l.snapshots.SaveLatest(s))
		step(l.keepPasswords(ctx, &s))
	}
	st := status.Of(s, l.Self.Stack, s.Now(l.Self.Name, time.Now()))
	errs = append(errs, l.teller.Tell(ctx, s, st, news))
	err = errors.Join(errs...)
	// A deployment during a fault also needs its snapshot, and the fault may last for days.
	l.snapshots.Settled.Store(err == nil && (st.Settled || st.Applied && len(st.Missing) > 0))
	return st.Settled && !rollout.TriesEnvironments(s), err
}

// watch wakes the loop when something changes that may need action. It is only a trigger: the loop reads everything
// again, and also runs without it. If a watch misses something, the loop finds it a little later.
func (l *leader) watch(ctx context.Context) error {
	prefixes := []string{discovery.DeploymentKey, discovery.NodesPrefix, discovery.AssignmentsPrefix, discovery.RunsKey, discovery.DrainedKey, discovery.ScalingKey, discovery.SparesKey, discovery.ChangesPrefix}
	for _, k := range l.Keepers {
		if k.Wakes {
			prefixes = append(prefixes, k.Key.String())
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
	for {
		for resp := range l.Etcd.Watch(clientv3.WithRequireLeader(ctx), prefix, clientv3.WithPrefix(), clientv3.WithCreatedNotify()) {
			for _, e := range resp.Events {
				if node, ok := strings.CutPrefix(string(e.Kv.Key), discovery.NodesPrefix); ok {
					l.monitor.Count(node, e.Kv.Value)
				}
				var r api.NodeRecord
				if prefix == discovery.NodesPrefix && e.Type == mvccpb.PUT && json.Unmarshal(e.Kv.Value, &r) == nil && string(e.Kv.Key) == discovery.NodeKey(r.Name) {
					l.monitor.Hear(r, time.Now())
					l.suspects.Hear(r.Name, time.Now())
				}
			}
			if resp.Created || slices.ContainsFunc(resp.Events, func(e *clientv3.Event) bool { return heartbeats.Matters(beats, e) }) {
				l.wake.Send()
			}
		}
		if err := backoff.Sleep(ctx, unsettled); err != nil {
			return err
		}
	}
}

// forgetMachines removes the records about machines that are gone. It updates s.
func (l *leader) forgetMachines(ctx context.Context, s *state.State) error {
	for _, n := range s.Nodes {
		if last, known := s.Told.Nodes[n.Name]; known && last.ID != n.ID {
			s.Told.ForgetFaults(n.Name)
			l.monitor.Forget(n.Name)
		}
	}
	stale := maps.Clone(s.Drains)
	maps.DeleteFunc(stale, func(node, machine string) bool { return !s.Gone(node, machine) })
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
