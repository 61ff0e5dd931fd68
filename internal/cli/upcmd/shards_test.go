package upcmd_test

import (
	"slices"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/cli/clitest"
	"devctl/internal/engine"
)

func TestPreviewOfMoreShards(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Write("stacks/Pulumi.local.yaml", strings.NewReplacer("shards: 3", "shards: 4", "data: {count: 3}", "data: {count: 4}").Replace(clitest.LocalSpec))
	if out := w.Run("preview").Want(t, 0).Out; !strings.Contains(out, "change Redis from 3 to 4 shards: move 4096 of 16384 slots") {
		t.Errorf("stdout:\n%s", out)
	}
}

// TestShardsGoFirst checks that a shard is gone before its node leaves the deployment, and before the firewall changes.
func TestShardsGoFirst(t *testing.T) {
	t.Parallel()
	for _, refusal := range []error{nil, &api.Error{Status: 409, Message: "the Redis data does not fit"}} {
		w := clitest.NewWorld(t)
		w.Env.PreviewEvents, w.Cluster.Statuses, w.Cluster.Refuse = []engine.Event{shrunk()}, []api.Status{clitest.Status()}, refusal
		w.Cluster.Desired = &api.Deployment{Stack: "local", Redis: api.RedisSpec{Shards: 4, MaxMemory: 42}, Nodes: []api.Identity{{Name: "data-4"}}}
		w.Cluster.Assigned = append(w.Cluster.Assigned, api.Assignment{Node: "data-4", Unit: "redis-4.service", Shard: 4})
		r := w.Run("up", "--yes", "--allow-replace", "data-4")
		if refusal == nil {
			r.Want(t, 0, "Changing Redis from 4 to 3 shards")
		} else {
			r.Want(t, 1, "no machine was changed", refusal.Error())
		}
		first := w.Cluster.Deploys[0].Deployment
		if first.Redis.Shards != 3 || first.Redis.MaxMemory != 64<<20 || len(first.Nodes) != 1 || slices.Contains(w.Env.Calls, "up") != (refusal == nil) {
			t.Errorf("refusal %v: the first deployment is %+v, the calls are %q", refusal, first, w.Env.Calls)
		}
	}
}
