package controller

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sync/errgroup"

	"devctl/internal/api"
	"devctl/internal/discovery"
	"devctl/internal/plan"
	"devctl/internal/redis"
)

const (
	debounce     = 100 * time.Millisecond // changes come in bursts
	settledPause = 5 * time.Second        // between two passes when there is nothing to do
	unsettled    = time.Second            // between two passes otherwise
	busy         = 150 * time.Millisecond // between two passes while the Redis Cluster changes: its members do not notify us
	busyFor      = 5 * time.Second        // how long the leader stays busy after the last step for Redis
	redisTimeout = 8 * time.Second        // for one step of the Redis Cluster
	batch        = 32                     // assignments in one transaction
)

// pass is the result of one reconciliation.
type pass struct {
	settled bool
	err     string // of the last pass, so that a lasting failure is logged once
}

// reconcileLoop reconciles after every change and at regular intervals, until ctx ends or another controller leads.
func (l *leader) reconcileLoop(ctx context.Context) error {
	for {
		begun := time.Now()
		settled, err := l.reconcile(ctx)
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case errors.Is(err, errDeposed):
			return err
		case err != nil && err.Error() != l.lastRun.err:
			l.log.Warn("reconcile failed, retrying", "error", err)
		case err == nil && l.lastRun.err != "":
			l.log.Info("reconcile works again")
		}
		l.lastRun = pass{settled: settled}
		l.settled.Store(settled && err == nil)
		if err != nil {
			l.lastRun.err = err.Error()
		}
		pause := unsettled
		switch {
		case settled:
			pause = settledPause
		case time.Since(l.shaped) < busyFor:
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
	s, err := l.read(ctx)
	if err != nil {
		return false, err
	}
	s.leading = true
	s.floods = l.writes.floods(s.told.Floods, time.Now())
	s.clocks = l.clocks.wrong(s.nodes, s.told.Clocks)
	l.ahead.Store(int64(s.clocks[l.self.Name]))
	var errs []error
	var news []api.Event
	if s.deployment != nil {
		if s.deployed != s.told.Deployed {
			news = append(news, deploymentEvent(s.deployed))
		}
		// Look after Redis first. Whether the next member may change depends on the cluster as it is now, and not as it was
		// one pass ago.
		told, err := l.keepRedis(ctx, &s)
		if len(told) > 0 {
			l.shaped = time.Now()
		}
		news, errs = append(news, told...), append(errs, err)
		told, err = l.judgeServices(ctx, &s)
		news, errs = append(news, told...), append(errs, err)
		told, err = l.keepRuns(ctx, &s)
		news, errs = append(news, told...), append(errs, err)
		errs = append(errs, l.keepServers(ctx, &s), l.keepCertificate(ctx, s))
		told, err = l.keepReplicas(ctx, &s)
		news, errs = append(news, told...), append(errs, err)
		told, err = l.keepSpares(ctx, &s)
		news, errs = append(news, told...), append(errs, err)
		told, err = l.assign(ctx, &s)
		news, errs = append(news, told...), append(errs, err, l.publishPlacement(ctx, s), l.saveServers(s))
		told, err = l.keepPasswords(ctx, &s)
		news, errs = append(news, told...), append(errs, err)
	}
	if l.place(s) != nil && s.backupWork(l.now()) != nothing {
		select {
		case l.save <- struct{}{}:
		default:
		}
	}
	st := s.status(l.self.Stack, s.now(l.self.Name, time.Now()))
	if err := l.tell(ctx, s, st, news); err != nil {
		errs = append(errs, err)
	}
	return st.Settled, errors.Join(errs...)
}

// assign carries out the operations that are due, and updates s.
func (l *leader) assign(ctx context.Context, s *state) ([]api.Event, error) {
	due := plan.Next(s.operations(), s.assignments, s.observed())
	var news []api.Event
	if err := errors.Join(l.keepVolumes(ctx, s, due), l.grantSecrets(ctx, s, due)); err != nil {
		return nil, err
	}
	for some := range slices.Chunk(due, batch) {
		var writes []clientv3.Op
		for _, op := range some {
			a := op.Assignment
			key := discovery.AssignmentKey(a.Node, a.Unit)
			if op.Kind == plan.Delete {
				writes = append(writes, clientv3.OpDelete(key))
				continue
			}
			a.Summaries = true
			text, err := json.Marshal(a)
			if err != nil {
				return news, fmt.Errorf("encode assignment of %s to %s: %w", a.Unit, a.Node, err)
			}
			writes = append(writes, clientv3.OpPut(key, string(text)))
		}
		if err := l.write(ctx, writes...); err != nil {
			return news, fmt.Errorf("write assignments: %w", err)
		}
		for _, op := range some {
			s.apply(op)
			if op.Kind == plan.Put || !op.Assignment.Once() { // keepRuns reports the end of a run
				news = append(news, operationEvent(op))
			}
			l.log.Info("assignment changed", "kind", op.Kind, "node", op.Assignment.Node, "unit", op.Assignment.Unit, "reason", op.Reason)
		}
	}
	return news, nil
}

// keepVolumes stores which nodes will have new volumes. It does so before the first container can write to one: from then
// on, only this node may run services that use it.
func (l *leader) keepVolumes(ctx context.Context, s *state, due []plan.Operation) error {
	added := map[string]string{}
	for _, op := range due {
		if op.Kind != plan.Put || op.Assignment.Instance == nil {
			continue
		}
		for _, name := range op.Assignment.Instance.Volumes {
			if s.volumes[name] == "" && added[name] == "" {
				added[name] = api.Location(op.Assignment.Node, op.Assignment.Instance.Disk)
			}
		}
	}
	for names := range slices.Chunk(slices.Sorted(maps.Keys(added)), batch) {
		var writes []clientv3.Op
		for _, name := range names {
			writes = append(writes, clientv3.OpPut(discovery.VolumeKey(name), added[name]))
		}
		if err := l.write(ctx, writes...); err != nil {
			return fmt.Errorf("store where volume %s is: %w", names[0], err)
		}
	}
	maps.Copy(s.volumes, added)
	return nil
}

// apply updates the state with an operation that was written to etcd.
func (s *state) apply(op plan.Operation) {
	s.assignments = slices.DeleteFunc(s.assignments, func(a api.Assignment) bool {
		return a.Node == op.Assignment.Node && a.Unit == op.Assignment.Unit
	})
	if op.Kind == plan.Put {
		s.assignments = append(s.assignments, op.Assignment)
	}
}

// keepRedis takes the next step for the Redis Cluster. It updates s, and stores the new status for all controllers.
func (l *leader) keepRedis(ctx context.Context, s *state) ([]api.Event, error) {
	members := s.redisMembers()
	if len(members) == 0 {
		s.redis = sighting{RedisStatus: api.RedisStatus{State: "none"}}
		return nil, nil
	}
	s.redis = sighting{
		RedisStatus: api.RedisStatus{State: "fail", Problems: []string{"the controller cannot read the status of the Redis Cluster"}},
		Machines:    map[string]string{},
	}
	for _, n := range s.nodes {
		s.redis.Machines[n.Name] = n.ID
	}
	credentials, err := l.redisAs(ctx, api.RedisUserAdmin, api.SecretRedisAdmin)
	if err != nil {
		return nil, fmt.Errorf("manage the Redis Cluster: %w", err)
	}
	workCtx, cancel := context.WithTimeout(ctx, redisTimeout)
	defer cancel()
	status, done, err := l.redis(workCtx, s.deployment.Redis, members, credentials, l.confirm)
	var news []api.Event
	for _, what := range done {
		news = append(news, api.Event{Level: levelInfo, Message: "Redis: " + what})
	}
	if err != nil {
		err = fmt.Errorf("manage the Redis Cluster: %w", err)
	}
	if status.State == "" { // it could not even observe the cluster
		return news, err
	}
	s.redis.RedisStatus = status
	text, encodeErr := json.Marshal(s.redis)
	if encodeErr != nil {
		return news, errors.Join(err, fmt.Errorf("encode the Redis status: %w", encodeErr))
	}
	// Store it with the lease. Without a leader, an old status would look like a current one.
	if writeErr := l.write(ctx, clientv3.OpPut(discovery.RedisKey, string(text), clientv3.WithLease(l.lease))); writeErr != nil {
		err = errors.Join(err, fmt.Errorf("store the Redis status: %w", writeErr))
	}
	return news, err
}

// redisMembers returns the assigned Redis members on nodes that are part of the stack, or that are live while their
// data moves to other nodes.
func (s state) redisMembers() []redis.Member {
	nodes := map[string]api.Identity{}
	for _, n := range s.nodes {
		nodes[n.Name] = n.Identity
	}
	for _, n := range s.deployment.Nodes {
		nodes[n.Name] = n
	}
	var out []redis.Member
	for _, a := range s.assignments {
		n, known := nodes[a.Node]
		if a.Shard == 0 || !known {
			continue
		}
		where, looked := s.copyOf(a)
		out = append(out, redis.Member{
			Node: n.Name, Zone: n.Zone, Shard: a.Shard,
			Address: net.JoinHostPort(n.Address, strconv.Itoa(api.RedisPort(a.Shard))),
			Ready:   s.units[a.Node][a.Unit].Ready(),
			Reduced: where == api.CopyNone,
			Unseen:  looked && where == "",
		})
	}
	slices.SortFunc(out, func(a, b redis.Member) int {
		return cmp.Or(cmp.Compare(a.Shard, b.Shard), plan.CompareNames(a.Node, b.Node))
	})
	return out
}

// copyOf returns where a Redis member has its copy, according to its node. known is false if the node does not report
// the member.
func (s state) copyOf(a api.Assignment) (where string, known bool) {
	n, _ := s.node(a.Node)
	i := slices.IndexFunc(n.Redis, func(r api.RedisInstance) bool { return r.Shard == a.Shard })
	if i < 0 {
		return "", false
	}
	return n.Redis[i].Copy, true
}

// watch wakes the loop when something changes that may need action. It is only a trigger: the loop reads everything
// again, and also runs without it. If a watch misses something, the loop finds it a little later.
func (l *leader) watch(ctx context.Context) error {
	var g errgroup.Group
	for _, prefix := range []string{discovery.DeploymentKey, discovery.NodesPrefix, discovery.AssignmentsPrefix, discovery.BackupsKey, discovery.RunsKey, discovery.ServersKey, discovery.DrainedKey, discovery.ChangesPrefix} {
		g.Go(func() error { return l.watchPrefix(ctx, prefix) })
	}
	return g.Wait()
}

func (l *leader) watchPrefix(ctx context.Context, prefix string) error {
	beats := map[string]string{} // the relevant content of each node's heartbeats
	for {
		for resp := range l.etcd.Watch(clientv3.WithRequireLeader(ctx), prefix, clientv3.WithPrefix(), clientv3.WithCreatedNotify()) {
			for _, e := range resp.Events {
				if node, ok := strings.CutPrefix(string(e.Kv.Key), discovery.NodesPrefix); ok {
					l.writes.count(node, e.Kv.Value)
				}
				var r api.NodeRecord
				if e.Type == mvccpb.PUT && json.Unmarshal(e.Kv.Value, &r) == nil && string(e.Kv.Key) == discovery.NodeKey(r.Name) {
					l.clocks.hear(r, time.Now())
				}
			}
			if resp.Created || slices.ContainsFunc(resp.Events, func(e *clientv3.Event) bool { return matters(beats, e) }) {
				select {
				case l.wake <- struct{}{}:
				default:
				}
			}
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(unsettled):
		}
	}
}

// matters reports whether an event is more than another heartbeat of an unchanged node.
func matters(beats map[string]string, e *clientv3.Event) bool {
	key := string(e.Kv.Key)
	if e.Type == mvccpb.DELETE {
		delete(beats, key)
		return true
	}
	var r api.NodeRecord
	if json.Unmarshal(e.Kv.Value, &r) != nil || r.Name == "" || key != discovery.NodeKey(r.Name) {
		return true
	}
	r.LastHeartbeat = time.Time{}
	for i := range r.Redis {
		r.Redis[i].Offset = 0
	}
	text, err := json.Marshal(r)
	if err != nil || beats[key] == string(text) {
		return err != nil
	}
	beats[key] = string(text)
	return true
}
