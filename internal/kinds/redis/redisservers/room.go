package redisservers

import (
	"context"
	"maps"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/services/holds"
	"devctl/internal/redis/sentinel"
)

// holdEvery keeps a handover that fails again and again from holding the clients all the time.
const holdEvery = 2 * holds.Lifetime

// handOver lets a replica take over before the primary's writes fail, because its node reboots or its disk is full. The
// Sentinels do not replace a primary that still answers. primary is the address that they name.
func (k *keeper) handOver(ctx context.Context, l kind.Leader, s state, one api.RedisServer, primary string) error {
	if shedding := s.shedding(); len(shedding) == 0 || !s.replicasAreBetter(one, shedding) {
		return nil
	}
	replicas := s.copies(one)
	if replicas[one.Primary] != primary { // a failover has just happened
		return nil
	}
	delete(replicas, one.Primary)

	if err := l.Confirm(ctx); err != nil {
		return err
	}
	failOver := func() error {
		return sentinel.HandOver(ctx, s.sentinels(), s.manager, one.Group, primary, slices.Collect(maps.Values(replicas)), nil)
	}
	if time.Since(k.held[one.Group]) < holdEvery {
		begun, err := sentinel.Replaced(ctx, s.sentinels(), s.manager, one.Group, primary)
		if !begun && err == nil {
			return nil
		}
		return failOver() // it renews the pause, without which the old primary would confirm writes that get lost
	}

	l.Log.Warn("the node of a Redis primary reboots or runs out of disk space, switching over", "server", one.Name)
	proxies := holds.Of(l.Controller, s.State, one.Port)
	if slices.ContainsFunc(s.Target().Services, func(service api.Service) bool { return service.Server == one.Name }) {
		proxies.Hold(ctx)
		k.held[one.Group] = time.Now()
		l.Hurry()
	}

	err := failOver()
	if _, held := k.held[one.Group]; held && err != nil {
		proxies.Release(ctx)
	}
	return err
}

// release lets the clients of a server continue that has got another primary.
func (k *keeper) release(ctx context.Context, l kind.Leader, s state, one api.RedisServer) {
	if _, held := k.held[one.Group]; held {
		holds.Of(l.Controller, s.State, one.Port).Release(ctx)
		delete(k.held, one.Group)
	}
}

// shedding returns the live nodes that should give up their primaries now.
func (s state) shedding() []string {
	names := s.Vacated()
	for _, n := range s.Nodes {
		if n.RunsOutOfRoom() {
			names = append(names, n.Name)
		}
	}
	return names
}

// replicasAreBetter reports whether the node of a server's primary sheds it, and its replicas have room and stay. The
// Sentinels may choose any replica that runs.
func (s state) replicasAreBetter(one api.RedisServer, shedding []string) bool {
	var mustGo, hasReplica bool
	for _, a := range s.assigned(one) {
		switch node, live := s.Node(a.Node); {
		case a.Instance.Number == one.Primary:
			mustGo = slices.Contains(shedding, a.Node)
		case !live:
		case !node.HasRoom(), slices.Contains(kind.Resting(s.Values, s.Nodes), node.Name):
			return false
		case s.Units[a.Node][a.Unit].Ready():
			hasReplica = true
		}
	}
	return mustGo && hasReplica && !one.Deleted
}
