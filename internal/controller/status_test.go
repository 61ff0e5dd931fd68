package controller

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/plan"
	"devctl/internal/kinds/redis/rediscluster"
)

var noon = time.Date(2026, 11, 21, 12, 0, 0, 0, time.UTC)

// wholeState returns a stack on which everything runs and everything has been reported.
func wholeState() state {
	d := testDeployment(2, 3)
	s := state{leading: true, deployment: &d, deployed: "abc", units: map[string]map[string]api.UnitStatus{}}
	for _, op := range plan.Assignments(d, nil) {
		s.assignments = append(s.assignments, op.Assignment)
	}
	for _, n := range d.Nodes {
		r := api.NodeRecord{Identity: n, ID: "machine-of-" + n.Name, LastHeartbeat: noon, HoldsEndpoint: n.Name == "worker-1"}
		if n.Role == api.RoleWorker {
			r.LoadBalancer = &api.LoadBalancer{Backends: 3, Up: 3}
		}
		s.nodes = append(s.nodes, r)
		s.units[n.Name] = map[string]api.UnitStatus{"devctl-agent.service": {Name: "devctl-agent.service", Active: "active"}}
	}
	for _, a := range s.assignments {
		s.units[a.Node][a.Unit] = api.UnitStatus{Name: a.Unit, Active: "active", Sub: "running", Hash: a.Hash}
	}
	seen := rediscluster.Sighting{
		RedisStatus: api.RedisStatus{State: "ok", SlotsAssigned: rediscluster.Slots, Primaries: 3, Replicas: 3},
		Machines:    map[string]string{},
	}
	for _, n := range s.nodes {
		seen.Machines[n.Name] = n.ID
	}
	s.values = kind.Values{rediscluster.Key.String(): seen}
	_, s.told = narrate(s, s.status(testStack, noon), nil, noon)
	s.told.Deployed = s.deployed
	return s
}

// see sets the status of the Redis Cluster.
func (s *state) see(st api.RedisStatus) {
	rediscluster.Key.Set(s.values, rediscluster.Sighting{RedisStatus: st, Machines: rediscluster.Key.In(s.values).Machines})
}

func (s *state) record(name string) *api.NodeRecord {
	for i := range s.nodes {
		if s.nodes[i].Name == name {
			return &s.nodes[i]
		}
	}
	return nil
}

func (s *state) lose(name string) {
	var left []api.NodeRecord
	for _, n := range s.nodes {
		if n.Name != name {
			left = append(left, n)
		}
	}
	s.nodes = left
	delete(s.units, name)
}

// TestWhatIsWrongAndWhatIsTold breaks a healthy stack in many ways, one at a time.
func TestWhatIsWrongAndWhatIsTold(t *testing.T) {
	t.Parallel()
	cases := map[string]struct {
		breaks   func(*state)
		problems []string
		events   []string // level: message
		settled  bool
	}{
		"nothing": {breaks: func(*state) {}, settled: true},
		"a main node is gone": {
			breaks:   func(s *state) { s.lose("main-1") },
			problems: []string{"main-1 stopped sending heartbeats"},
			events:   []string{"warning: main-1 stopped sending heartbeats (last one at 11:59:48 UTC)"},
			settled:  true,
		},
		"a data node has been gone for a while": {
			breaks: func(s *state) {
				s.lose("data-2")
				s.told.Nodes["data-2"] = toldNode{ID: "machine-of-data-2", Silent: noon.Add(-90 * time.Second)}
			},
			problems: []string{"data-2 has been silent for 1m30s"},
		},
		"a node never came": {
			breaks: func(s *state) {
				s.lose("data-2")
				delete(s.told.Nodes, "data-2")
			},
			problems: []string{"data-2 has not joined yet"},
		},
		"a node is back": {
			breaks: func(s *state) {
				s.told.Nodes["data-2"] = toldNode{ID: "machine-of-data-2", Silent: noon.Add(-20 * time.Second)}
			},
			events:  []string{"info: data-2 sends heartbeats again, after 20s"},
			settled: true,
		},
		"a node is another machine": {
			breaks:  func(s *state) { s.record("data-2").ID, rediscluster.Key.In(s.values).Machines["data-2"] = "new", "new" },
			events:  []string{"info: data-2 joined again, on another machine (data, zone b, 127.0.0.102)"},
			settled: true,
		},
		"a new copy is not on disk yet": {
			breaks: func(s *state) {
				s.record("data-2").Redis = []api.RedisInstance{{Shard: 1, Copy: api.CopyDisk}, {Shard: 2, Copy: api.CopyMemory}}
			},
			problems: []string{"redis-2.service on data-2 has not saved its new copy to disk yet"},
			events:   []string{"info: Redis: all slots are served, 3 of 3 replicas are in sync"},
		},
		"a unit failed": {
			breaks: func(s *state) {
				a := s.assignments[0]
				s.units["data-1"]["redis-1.service"] = api.UnitStatus{Name: a.Unit, Active: "activating", Sub: "auto-restart", Hash: a.Hash, Message: "exit status 1\nno memory\n"}
			},
			problems: []string{"redis-1.service on data-1 is activating (auto-restart)"},
			events:   []string{"error: redis-1.service on data-1 failed: exit status 1; no memory"},
		},
		"a disk is full": {
			breaks: func(s *state) {
				s.record("data-1").Redis = []api.RedisInstance{{Shard: 1, Role: "replica", DiskFull: true}, {Shard: 3, Role: "primary"}}
			},
			problems: []string{"the disk of redis-1.service on data-1 is full; free space for /var/lib/devctl/data/redis-1 there, and Redis continues by itself"},
		},
		"a worker is back, and not all of its own units": {
			breaks: func(s *state) {
				s.units["worker-2"]["devctl-agent.service"] = api.UnitStatus{Name: "devctl-agent.service", Active: "activating", Sub: "start"}
			},
			problems: []string{"devctl-agent.service on worker-2 is activating (start)"},
		},
		"a worker is back, and has not looked at its units": {
			breaks: func(s *state) {
				s.units["worker-2"] = map[string]api.UnitStatus{}
			},
			problems: []string{"worker-2 has not reported its units yet", "haproxy.service on worker-2 has not been started yet", "keepalived.service on worker-2 has not been started yet"},
		},
		"a failed unit tries again": {
			breaks: func(s *state) {
				a := s.assignments[0]
				s.units["data-1"]["redis-1.service"] = api.UnitStatus{Name: a.Unit, Active: "activating", Sub: "start", Hash: a.Hash}
				s.told.Units["data-1/redis-1.service"] = toldUnit{Hash: a.Hash}
			},
			problems: []string{"redis-1.service on data-1 is activating (start)"},
		},
		"a unit is not started": {
			breaks:   func(s *state) { delete(s.units["data-1"], "redis-1.service") },
			problems: []string{"redis-1.service on data-1 has not been started yet"},
		},
		"a unit is old": {
			breaks: func(s *state) {
				s.units["data-1"]["redis-1.service"] = api.UnitStatus{Name: "redis-1.service", Active: "active", Hash: "old"}
			},
			problems: []string{"redis-1.service on data-1 has not applied the last change yet"},
		},
		"a replica lags": {
			breaks: func(s *state) {
				s.see(api.RedisStatus{State: "ok", SlotsAssigned: rediscluster.Slots, Primaries: 3, Replicas: 2})
			},
			problems: []string{"Redis has 3 of 3 primaries, and 2 of 3 replicas in sync"},
			events:   []string{"info: Redis: all slots are served, 2 of 3 replicas are in sync"},
		},
		"Redis is down": {
			breaks: func(s *state) {
				s.see(api.RedisStatus{State: "fail", SlotsAssigned: 10923, Primaries: 2, Problems: []string{"shard 2 has no primary"}})
			},
			problems: []string{"shard 2 has no primary"},
			events:   []string{"error: Redis: incomplete, 10923 of 16384 slots served: shard 2 has no primary"},
		},
		"a load balancer misses a primary": {
			breaks:   func(s *state) { s.record("worker-2").LoadBalancer = &api.LoadBalancer{Backends: 3, Up: 2} },
			problems: []string{"HAProxy on worker-2 reaches 2 of 3 primaries"},
			events:   []string{"info: HAProxy on worker-2 reaches 2 of 3 backends"},
		},
		"nobody has the endpoint": {
			breaks:   func(s *state) { s.record("worker-1").HoldsEndpoint = false },
			problems: []string{"no node holds the endpoint's address 198.18.0.10"},
			events:   []string{"warning: no node holds the endpoint's address 198.18.0.10"},
		},
		"two have the endpoint": {
			breaks:   func(s *state) { s.record("worker-2").HoldsEndpoint = true },
			problems: []string{"worker-1 and worker-2 hold the endpoint's address 198.18.0.10 at the same time"},
			events:   []string{"warning: worker-1 and worker-2 hold the endpoint's address 198.18.0.10 at the same time"},
		},
		"the endpoint moved": {
			breaks: func(s *state) {
				s.record("worker-1").HoldsEndpoint = false
				s.record("worker-2").HoldsEndpoint = true
			},
			events:  []string{"info: the endpoint 198.18.0.10 is held by worker-2"},
			settled: true,
		},
		"a node writes too much to etcd": {
			breaks:  func(s *state) { s.floods = []string{"data-1"} },
			events:  []string{"warning: data-1 writes too much to etcd and is slowed down; find the cause: devctl logs data-1"},
			settled: true,
		},
		"a node still writes too much to etcd": {
			breaks:   func(s *state) { s.floods, s.told.Floods = []string{"data-1"}, []string{"data-1"} },
			problems: []string{"data-1 writes too much to etcd and is slowed down; find the cause: devctl logs data-1"},
			settled:  true,
		},
		"a node wrote too much to etcd": {
			breaks:   func(s *state) { s.told.Floods = []string{"data-1"} },
			problems: []string{"data-1 writes too much to etcd and is slowed down; find the cause: devctl logs data-1"},
			events:   []string{"info: data-1 no longer writes too much to etcd"},
			settled:  true,
		},
		"a clock is wrong": {
			breaks:  func(s *state) { s.clocks = map[string]time.Duration{"data-1": time.Hour} },
			events:  []string{"warning: the clock of data-1 is 1h0m0s ahead of the others; see why: devctl exec data-1 -- timedatectl"},
			settled: true,
		},
		"a clock was wrong": {
			breaks:   func(s *state) { s.told.Clocks = map[string]time.Duration{"data-1": -time.Minute} },
			problems: []string{"the clock of data-1 is 1m0s behind the others; see why: devctl exec data-1 -- timedatectl"},
			events:   []string{"info: the clock of data-1 is correct again"},
			settled:  true,
		},
		"an assignment is missing": {
			breaks:   func(s *state) { s.assignments = s.assignments[:len(s.assignments)-1] },
			problems: []string{"the deployment is in progress, changes left: 1"},
		},
		"another version of devctl leads, and is done": {
			breaks: func(s *state) {
				s.leading = false
				a := &s.assignments[len(s.assignments)-1]
				u := s.units[a.Node][a.Unit]
				a.Hash, u.Hash = "other", "other"
				s.units[a.Node][a.Unit] = u
			},
			events:  []string{"info: keepalived.service on worker-2 is active"},
			settled: true,
		},
		"a unit still runs that is no longer assigned": {
			breaks: func(s *state) {
				s.units["worker-1"]["app-web-1.service"] = api.UnitStatus{Name: "app-web-1.service", Active: "active", Hash: "old"}
			},
		},
		"it settles again": {
			breaks:  func(s *state) { s.told.Settled = "" },
			events:  []string{"info: settled: everything runs and is ready"},
			settled: true,
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := wholeState()
			tc.breaks(&s)
			st := s.status(testStack, noon)
			if diff := cmp.Diff(append([]string{}, tc.problems...), st.Problems); diff != "" {
				t.Errorf("problems (-want +got):\n%s", diff)
			}
			if st.Settled != tc.settled || st.Healthy != (len(tc.problems) == 0) {
				t.Errorf("settled %v, healthy %v", st.Settled, st.Healthy)
			}
			beats := map[string]time.Time{"main-1": noon.Add(-12 * time.Second)}
			events, after := narrate(s, st, beats, noon)
			var got []string
			for _, e := range events {
				got = append(got, e.Level+": "+e.Message)
			}
			if diff := cmp.Diff(tc.events, got); diff != "" {
				t.Errorf("events (-want +got):\n%s", diff)
			}
			s.told = after
			if again, _ := narrate(s, st, beats, noon); len(again) > 0 {
				t.Errorf("told again: %v", again)
			}
		})
	}
}

// TestUpgradeRepeatsNothing has an older devctl that has reported the same state, and stored this in another way.
func TestUpgradeRepeatsNothing(t *testing.T) {
	t.Parallel()
	s := wholeState()
	s.told.Lines, s.told.Seq = nil, 7
	events, after := narrate(s, s.status(testStack, noon), nil, noon)
	if len(events) > 0 || len(after.Lines) != 4 {
		t.Errorf("reported %v, and stored %v", events, after.Lines)
	}
}

// TestMissingNodesAreShown checks that a missing node is still listed in its place, with what was last known about it.
func TestMissingNodesAreShown(t *testing.T) {
	t.Parallel()
	s := wholeState()
	silent := noon.Add(-90 * time.Second)
	s.lose("worker-2")
	s.told.Nodes["worker-2"] = toldNode{ID: "machine-of-worker-2", Silent: silent}
	s.lose("data-2")
	delete(s.told.Nodes, "data-2")
	st := s.status(testStack, noon)
	var names []string
	for _, n := range st.Nodes {
		names = append(names, n.Name)
	}
	if got, want := strings.Join(names, " "), "main-1 worker-1 data-1 data-3"; got != want {
		t.Errorf("nodes %s, want %s", got, want)
	}
	want := []api.NodeStatus{
		{Name: "worker-2", ID: "machine-of-worker-2", Role: api.RoleWorker, Zone: "b", Address: "127.0.0.22", State: "missing", LastHeartbeat: silent, Units: []api.UnitStatus{}},
		{Name: "data-2", Role: api.RoleData, Zone: "b", Address: "127.0.0.102", State: "missing", Units: []api.UnitStatus{}},
	}
	if diff := cmp.Diff(want, st.Missing); diff != "" {
		t.Errorf("missing nodes (-want +got):\n%s", diff)
	}
}

// TestTheLastHeartbeat checks that every controller knows for how long a node has been silent, once that was reported.
func TestTheLastHeartbeat(t *testing.T) {
	t.Parallel()
	s := wholeState()
	s.lose("data-1")
	_, s.told = narrate(s, s.status(testStack, noon), map[string]time.Time{"data-1": noon.Add(-12 * time.Second)}, noon)
	st := s.status(testStack, noon.Add(8*time.Second))
	if want := "data-1 has been silent for 20s"; !strings.HasPrefix(strings.Join(st.Problems, ";"), want) {
		t.Errorf("problems are %q, want %q first", st.Problems, want)
	}
}

// TestObserved checks the planner's input.
func TestObserved(t *testing.T) {
	t.Parallel()
	s := wholeState()
	if got := s.observed(); len(got.Lagging) > 0 || got.Holder != "worker-1" || !got.Live["data-3"] {
		t.Errorf("observed %+v", got)
	}
	s.see(api.RedisStatus{State: "ok", SlotsAssigned: rediscluster.Slots, Primaries: 3, Replicas: 2})
	if !slices.Contains(s.observed().Lagging, api.ServiceRedis) {
		t.Error("a cluster with a replica that lags passes for healthy")
	}
	s.record("worker-2").HoldsEndpoint = true
	if holder := s.observed().Holder; holder != "" {
		t.Errorf("two hold the endpoint, and it passes for held by %s", holder)
	}
	s.record("worker-2").LastHeartbeat = noon.Add(missedBeat)
	if holder := s.observed().Holder; holder != "worker-2" {
		t.Errorf("worker-1 stopped beating and worker-2 took the endpoint, and it passes for held by %q", holder)
	}
}

// TestStatusOfReplacedNode has a data node on a new machine, while the last check of Redis still saw the old one. That
// check is not valid for a cluster that may have lost a member since.
func TestStatusOfReplacedNode(t *testing.T) {
	t.Parallel()
	s := wholeState()
	s.record("worker-2").ID = "new" // it holds no data
	if st := s.status(testStack, noon); !st.Healthy || !st.Settled {
		t.Errorf("with another worker: %q", st.Problems)
	}
	s.record("data-2").ID = "new"
	st := s.status(testStack, noon)
	if diff := cmp.Diff([]string{"the Redis Cluster has not been checked since data-2 joined"}, st.Problems); diff != "" || st.Healthy || st.Settled {
		t.Errorf("healthy %t, settled %t, problems (-want +got):\n%s", st.Healthy, st.Settled, diff)
	}
}

func TestMemoryProblems(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		memory uint64
		want   []string
	}{
		"enough":                   {520 << 20, nil},
		"too little":               {519 << 20, []string{"data-2 has 519 MiB of memory, but Redis may need 520 MiB; lower devctl:redis.maxmemory or use a larger machine"}},
		"an older agent says none": {0, nil},
	} {
		s := wholeState()
		s.deployment.Redis.MaxMemory = 64 << 20
		s.record("data-2").Memory = tc.memory
		if diff := cmp.Diff(tc.want, s.judge().Warnings); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

// TestBrokenService checks that a broken service of a team does not make the stack unhealthy, and is still reported.
func TestBrokenService(t *testing.T) {
	t.Parallel()
	s := wholeState()
	s.deployment.Services = []api.Service{{Name: "web", Instances: 1, Image: "web:1"}}
	for len(plan.Assignments(s.target(), s.assignments)) > 0 {
		for _, op := range plan.Assignments(s.target(), s.assignments) {
			s.apply(op)
			s.units[op.Assignment.Node][op.Assignment.Unit] = api.UnitStatus{Name: op.Assignment.Unit, Active: "active", Hash: op.Assignment.Hash}
		}
	}
	if st := s.status(testStack, noon); !st.Healthy || !st.Settled || st.Services[0].Ready != 1 || len(s.serviceProblems()) > 0 {
		t.Fatalf("status %+v, problems %q", st, s.serviceProblems())
	}
	s.units["worker-1"]["app-web-1.service"] = api.UnitStatus{Name: "app-web-1.service", Active: "activating", Sub: "start-post"}
	st := s.status(testStack, noon)
	if !st.Healthy || st.Settled || st.Services[0].Ready != 0 || len(s.serviceProblems()) != 1 {
		t.Errorf("healthy %v, settled %v, services %+v, problems %q", st.Healthy, st.Settled, st.Services, s.serviceProblems())
	}
	for _, n := range st.Nodes {
		if n.State != api.NodeReady || (n.Starting == 1) != (n.Name == "worker-1") {
			t.Errorf("%s is %s, and %d of its instances start", n.Name, n.State, n.Starting)
		}
	}
}
