package state_test

import (
	"testing"

	"devctl/api"
	"devctl/internal/controller/controllertest"
	"devctl/internal/planner"
)

// TestGrownDataRefusesNoDeploy has a Redis Cluster that is losing a shard, and whose data no longer fits into the others.
func TestGrownDataRefusesNoDeploy(t *testing.T) {
	t.Parallel()
	s := controllertest.WholeState()
	s.Deployment.Redis.MaxMemory = 64 << 20
	shards := s.Deployment.Redis.Shards + 1
	node := controllertest.Record(&s, "data-1")
	node.Redis = nil
	for i := range shards {
		node.Redis = append(node.Redis, api.RedisInstance{Shard: i + 1, Slots: 16384 / shards, Used: 62 << 20, Data: 60 << 20})
	}

	next := s.Deployment.With(s.Facts())
	next.Services = []api.Service{{Name: "web", Image: "web:2", Instances: 1}}
	if standing, got := planner.Obstacles(next, s.Assignments), s.Obstacles(next); len(standing) != 1 || len(got) > 0 {
		t.Errorf("a deploy has the obstacles %q, and is refused for %q", standing, got)
	}

	next.Redis.MaxMemory = 63 << 20
	if got := s.Obstacles(next); len(got) != 1 {
		t.Errorf("less memory is refused for %q", got)
	}
}
