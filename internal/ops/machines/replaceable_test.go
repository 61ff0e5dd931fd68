package machines

import (
	"slices"
	"testing"

	"devctl/api"
	"devctl/internal/kinds"
)

// healthy returns the status of a stack with three main nodes, two workers, and two data nodes with one shard.
func healthy() api.Status {
	st := api.Status{
		Healthy: true, Deployed: "rev1", Settled: true, Etcd: api.EtcdStatus{Members: 3, Healthy: 3}, Endpoint: api.EndpointStatus{Port: 7010},
		Redis: api.RedisStatus{State: "ok", Shards: []api.ShardStatus{{
			Primary: api.ShardMember{Node: "data-1", InSync: true}, Replicas: []api.ShardMember{{Node: "data-2", InSync: true}},
		}}},
	}
	for name, role := range map[string]api.Role{
		"main-1": api.RoleMain, "main-2": api.RoleMain, "main-3": api.RoleMain,
		"worker-1": api.RoleWorker, "worker-2": api.RoleWorker, "data-1": api.RoleData, "data-2": api.RoleData,
	} {
		st.Nodes = append(st.Nodes, api.NodeStatus{Name: name, Role: role, State: api.NodeReady})
	}
	return st
}

// TestReplaceable checks which nodes of a stack can be removed.
func TestReplaceable(t *testing.T) {
	t.Parallel()
	change := func(f func(*api.Status)) api.Status {
		st := healthy()
		f(&st)
		return st
	}
	without := func(name string) func(*api.Status) {
		return func(st *api.Status) {
			st.Nodes = slices.DeleteFunc(st.Nodes, func(n api.NodeStatus) bool { return n.Name == name })
		}
	}
	missing := func(name string) func(*api.Status) {
		return func(st *api.Status) {
			without(name)(st)
			st.Missing = append(st.Missing, api.NodeStatus{Name: name, Role: api.RoleWorker})
		}
	}
	unsaved := func(names ...string) api.Status {
		return change(func(st *api.Status) {
			for i, n := range st.Nodes {
				st.Nodes[i].Unsaved = slices.Contains(names, n.Name)
			}
		})
	}
	dead := unsaved("data-2")
	without("data-1")(&dead)
	main1, worker1 := api.Identity{Name: "main-1", Role: api.RoleMain}, api.Identity{Name: "worker-1", Role: api.RoleWorker}
	primary, replica := api.Identity{Name: "data-1", Role: api.RoleData}, api.Identity{Name: "data-2", Role: api.RoleData}
	for name, test := range map[string]struct {
		st   api.Status
		node api.Identity
		want bool
	}{
		"a main of three":              {healthy(), main1, true},
		"a main while another is away": {change(func(st *api.Status) { st.Etcd.Healthy = 2 }), main1, false},
		"the main that is away":        {change(func(st *api.Status) { st.Etcd.Healthy = 2; without("main-1")(st) }), main1, true},
		"a main while another shuts down": {change(func(st *api.Status) {
			for i, n := range st.Nodes {
				st.Nodes[i].Stopping = n.Name == "main-2"
			}
		}), main1, false},
		"a main that only has its etcd": {change(func(st *api.Status) {
			st.Etcd.Healthy, st.Etcd.Voters = 2, []string{"main-1", "main-2"}
			without("main-1")(st)
		}), main1, false},
		"a main that does not vote":         {change(func(st *api.Status) { st.Etcd.Healthy, st.Etcd.Voters = 2, []string{"main-2", "main-3"} }), main1, true},
		"a data node":                       {healthy(), primary, true},
		"a primary whose replica lags":      {change(func(st *api.Status) { st.Redis.Shards[0].Replicas[0].InSync = false }), primary, false},
		"a primary with an unsaved replica": {unsaved("data-2"), primary, false},
		"the unsaved replica":               {unsaved("data-2"), replica, true},
		"one of two unsaved copies":         {unsaved("data-1", "data-2"), primary, true},
		"a dead node with an unsaved copy":  {dead, primary, true},
		"the replica that lags":             {change(func(st *api.Status) { st.Redis.Shards[0].Replicas[0].InSync = false }), replica, true},
		"a replica whose primary is gone":   {change(func(st *api.Status) { st.Redis.Shards[0].Primary = api.ShardMember{} }), replica, false},
		"a data node with Redis unknown":    {change(func(st *api.Status) { st.Redis = api.RedisStatus{State: "fail"} }), primary, false},
		"a data node before any deployment": {api.Status{}, primary, true},
		"a data node without Redis":         {api.Status{Deployed: "rev1"}, primary, true},
		"a worker":                          {healthy(), worker1, true},
		"the last worker":                   {change(missing("worker-2")), worker1, false},
		"the only worker":                   {change(without("worker-2")), worker1, true},
	} {
		t.Run(name, func(t *testing.T) {
			if got := kinds.Objections(test.st, test.node); (len(got) == 0) != test.want {
				t.Errorf("the objections are %q", got)
			}
		})
	}
}

func TestHealthyWith(t *testing.T) {
	t.Parallel()
	broken, nothing := healthy(), api.Status{Nodes: healthy().Nodes}
	broken.Healthy = false
	starting := healthy()
	if starting.Nodes[0].Starting = 1; healthyWith(starting, api.Identity{Name: starting.Nodes[0].Name}) {
		t.Error("the next node may go while an instance still starts")
	}
	for _, test := range []struct {
		st   api.Status
		node string
		want bool
	}{{healthy(), "data-1", true}, {healthy(), "data-9", false}, {broken, "data-1", false}, {nothing, "data-1", true}, {nothing, "data-9", false}} {
		if got := healthyWith(test.st, api.Identity{Name: test.node}); got != test.want {
			t.Errorf("healthyWith(%+v, %s) = %v", test.st, test.node, got)
		}
	}
}

func TestLeavingCopiesDoNotVouchForEachOther(t *testing.T) {
	t.Parallel()
	f := api.FolderStatus{Copies: []api.CopyStatus{
		{Node: "data-1", Complete: true}, {Node: "data-4", Complete: true, SavedOn: []string{"data-5"}}, {Node: "data-5", Complete: true, SavedOn: []string{"data-4"}},
	}}
	if f.Needs("data-5") || !f.Needs("data-4", "data-5") {
		t.Error("only a copy that stays can stand in for one that leaves")
	}
}
