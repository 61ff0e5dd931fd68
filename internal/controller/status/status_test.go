package status_test

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/internal/controller/controllertest"
	"devctl/internal/controller/events"
	"devctl/internal/controller/state"
	"devctl/internal/controller/status"
	"devctl/internal/kinds/redis/rediscluster"
	"devctl/internal/planner"
)

// TestWhatIsWrongAndWhatIsTold breaks a healthy stack in many ways, one at a time.
func TestWhatIsWrongAndWhatIsTold(t *testing.T) {
	t.Parallel()
	cases := map[string]struct {
		breaks   func(*state.State)
		problems []string
		events   []string // level: message
		settled  bool
	}{
		"nothing": {breaks: func(*state.State) {}, settled: true},
		"a main node is gone": {
			breaks:   func(s *state.State) { controllertest.Lose(s, "main-1") },
			problems: []string{"main-1 stopped sending heartbeats"},
			events:   []string{"warning: main-1 stopped sending heartbeats (last one at 11:59:48 UTC)"},
			settled:  true,
		},
		"a data node has been gone for a while": {
			breaks: func(s *state.State) {
				controllertest.Lose(s, "data-2")
				s.Told.Nodes["data-2"] = state.ToldNode{ID: "machine-of-data-2", Silent: controllertest.Noon.Add(-90 * time.Second)}
			},
			problems: []string{"data-2 has been silent for 1m30s"},
		},
		"a node never came": {
			breaks: func(s *state.State) {
				controllertest.Lose(s, "data-2")
				delete(s.Told.Nodes, "data-2")
			},
			problems: []string{"data-2 has not joined yet"},
		},
		"a node is back": {
			breaks: func(s *state.State) {
				s.Told.Nodes["data-2"] = state.ToldNode{ID: "machine-of-data-2", Silent: controllertest.Noon.Add(-20 * time.Second)}
			},
			events:  []string{"info: data-2 sends heartbeats again, after 20s"},
			settled: true,
		},
		"a node is another machine": {
			breaks: func(s *state.State) {
				controllertest.Record(s, "data-2").ID, rediscluster.Key.In(s.Values).Machines["data-2"] = "new", "new"
			},
			events:  []string{"info: data-2 joined again, on another machine (data, zone b, 127.0.0.102)"},
			settled: true,
		},
		"a new copy is not on disk yet": {
			breaks: func(s *state.State) {
				controllertest.Record(s, "data-2").Redis = []api.RedisInstance{{Shard: 1, Copy: api.CopyDisk}, {Shard: 2, Copy: api.CopyMemory}}
			},
			problems: []string{"redis-2.service on data-2 has not saved its new copy to disk yet"},
			events:   []string{"info: Redis: all slots are served, 3 of 3 replicas are in sync"},
		},
		"a unit failed": {
			breaks: func(s *state.State) {
				a := s.Assignments[0]
				s.Units["data-1"]["redis-1.service"] = api.UnitStatus{Name: a.Unit, Active: "activating", Sub: "auto-restart", Hash: a.Hash, Message: "exit status 1\nno memory\n"}
			},
			problems: []string{"redis-1.service on data-1 is activating (auto-restart); see why: devctl logs data-1 redis-1.service"},
			events:   []string{"error: redis-1.service on data-1 failed:\n  exit status 1\n  no memory"},
		},
		"a disk is full": {
			breaks: func(s *state.State) {
				controllertest.Record(s, "data-1").Redis = []api.RedisInstance{{Shard: 1, Role: "replica", DiskFull: true}, {Shard: 3, Role: "primary"}}
			},
			problems: []string{"the disk of redis-1.service on data-1 is full; free space for /var/lib/devctl/data/redis-1 there, and Redis continues by itself"},
		},
		"a worker is back, and not all of its own units": {
			breaks: func(s *state.State) {
				s.Units["worker-2"]["devctl-agent.service"] = api.UnitStatus{Name: "devctl-agent.service", Active: "activating", Sub: "start"}
			},
			problems: []string{"devctl-agent.service on worker-2 is activating (start); see why: devctl logs worker-2 devctl-agent.service"},
		},
		"a worker is back, and has not looked at its units": {
			breaks: func(s *state.State) {
				s.Units["worker-2"] = map[string]api.UnitStatus{}
			},
			problems: []string{"worker-2 has not reported its units yet", "haproxy.service on worker-2 has not been started yet", "keepalived.service on worker-2 has not been started yet"},
		},
		"a failed unit tries again": {
			breaks: func(s *state.State) {
				a := s.Assignments[0]
				s.Units["data-1"]["redis-1.service"] = api.UnitStatus{Name: a.Unit, Active: "activating", Sub: "start", Hash: a.Hash}
				s.Told.Units["data-1/redis-1.service"] = state.ToldUnit{Hash: a.Hash}
			},
			problems: []string{"redis-1.service on data-1 is activating (start); see why: devctl logs data-1 redis-1.service"},
		},
		"a unit is not started": {
			breaks:   func(s *state.State) { delete(s.Units["data-1"], "redis-1.service") },
			problems: []string{"redis-1.service on data-1 has not been started yet"},
		},
		"a unit is old": {
			breaks: func(s *state.State) {
				s.Units["data-1"]["redis-1.service"] = api.UnitStatus{Name: "redis-1.service", Active: "active", Hash: "old"}
			},
			problems: []string{"redis-1.service on data-1 has not applied the last change yet"},
		},
		"a replica lags": {
			breaks: func(s *state.State) {
				controllertest.See(s, api.RedisStatus{State: "ok", SlotsAssigned: rediscluster.Slots, Primaries: 3, Replicas: 2})
			},
			problems: []string{"Redis has 3 of 3 primaries, and 2 of 3 replicas in sync"},
			events:   []string{"info: Redis: all slots are served, 2 of 3 replicas are in sync"},
		},
		"Redis is down": {
			breaks: func(s *state.State) {
				controllertest.See(s, api.RedisStatus{State: "fail", SlotsAssigned: 10923, Primaries: 2, Problems: []string{"shard 2 has no primary"}})
			},
			problems: []string{"shard 2 has no primary"},
			events:   []string{"error: Redis: incomplete, 10923 of 16384 slots served: shard 2 has no primary"},
		},
		"a load balancer misses a primary": {
			breaks: func(s *state.State) {
				controllertest.Record(s, "worker-2").LoadBalancer = &api.LoadBalancer{Backends: 3, Up: 2}
			},
			problems: []string{"HAProxy on worker-2 reaches 2 of 3 primaries"},
			events:   []string{"info: HAProxy on worker-2 reaches 2 of 3 backends"},
		},
		"nobody has the endpoint": {
			breaks:   func(s *state.State) { controllertest.Record(s, "worker-1").HoldsEndpoint = false },
			problems: []string{"no node holds the endpoint's address 198.18.0.10"},
			events:   []string{"warning: no node holds the endpoint's address 198.18.0.10"},
		},
		"two have the endpoint": {
			breaks:   func(s *state.State) { controllertest.Record(s, "worker-2").HoldsEndpoint = true },
			problems: []string{"worker-1 and worker-2 hold the endpoint's address 198.18.0.10 at the same time"},
			events:   []string{"warning: worker-1 and worker-2 hold the endpoint's address 198.18.0.10 at the same time"},
		},
		"the endpoint moved": {
			breaks: func(s *state.State) {
				controllertest.Record(s, "worker-1").HoldsEndpoint = false
				controllertest.Record(s, "worker-2").HoldsEndpoint = true
			},
			events:  []string{"info: the endpoint 198.18.0.10 is held by worker-2"},
			settled: true,
		},
		"a node writes too much to etcd": {
			breaks:  func(s *state.State) { s.Floods = []string{"data-1"} },
			events:  []string{"warning: data-1 writes too much to etcd and is slowed down; find the cause: devctl logs data-1"},
			settled: true,
		},
		"a node still writes too much to etcd": {
			breaks:   func(s *state.State) { s.Floods, s.Told.Floods = []string{"data-1"}, []string{"data-1"} },
			problems: []string{"data-1 writes too much to etcd and is slowed down; find the cause: devctl logs data-1"},
			settled:  true,
		},
		"a node wrote too much to etcd": {
			breaks:   func(s *state.State) { s.Told.Floods = []string{"data-1"} },
			problems: []string{"data-1 writes too much to etcd and is slowed down; find the cause: devctl logs data-1"},
			events:   []string{"info: data-1 no longer writes too much to etcd"},
			settled:  true,
		},
		"a clock is wrong": {
			breaks:  func(s *state.State) { s.Clocks = map[string]time.Duration{"data-1": time.Hour} },
			events:  []string{"warning: the clock of data-1 is 1h0m0s ahead of the others; see why: devctl exec data-1 -- timedatectl"},
			settled: true,
		},
		"a clock was wrong": {
			breaks:   func(s *state.State) { s.Told.Clocks = map[string]time.Duration{"data-1": -time.Minute} },
			problems: []string{"the clock of data-1 is 1m0s behind the others; see why: devctl exec data-1 -- timedatectl"},
			events:   []string{"info: the clock of data-1 is correct again"},
			settled:  true,
		},
		"an assignment is missing": {
			breaks:   func(s *state.State) { s.Assignments = s.Assignments[:len(s.Assignments)-1] },
			problems: []string{"the deployment is in progress, changes left: 1"},
		},
		"another version of devctl leads, and is done": {
			breaks: func(s *state.State) {
				s.Leading = false
				a := &s.Assignments[len(s.Assignments)-1]
				u := s.Units[a.Node][a.Unit]
				a.Hash, u.Hash = "other", "other"
				s.Units[a.Node][a.Unit] = u
			},
			events:  []string{"info: keepalived.service on worker-2 is active"},
			settled: true,
		},
		"a unit still runs that is no longer assigned": {
			breaks: func(s *state.State) {
				s.Units["worker-1"]["app-web-1.service"] = api.UnitStatus{Name: "app-web-1.service", Active: "active", Hash: "old"}
			},
		},
		"it settles again": {
			breaks:  func(s *state.State) { s.Told.Settled = "" },
			events:  []string{"info: settled: everything runs and is ready"},
			settled: true,
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := controllertest.WholeState()
			tc.breaks(&s)
			st := status.Of(s, controllertest.Stack, controllertest.Noon)
			if diff := cmp.Diff(append([]string{}, tc.problems...), st.Problems); diff != "" {
				t.Errorf("problems (-want +got):\n%s", diff)
			}
			if st.Settled != tc.settled || st.Healthy != (len(tc.problems) == 0) {
				t.Errorf("settled %v, healthy %v", st.Settled, st.Healthy)
			}
			beats := map[string]time.Time{"main-1": controllertest.Noon.Add(-12 * time.Second)}
			news, after := events.Narrate(s, st, beats, controllertest.Noon)
			var got []string
			for _, e := range news {
				got = append(got, e.Level+": "+e.Message)
			}
			if diff := cmp.Diff(tc.events, got); diff != "" {
				t.Errorf("events (-want +got):\n%s", diff)
			}
			s.Told = after
			if again, _ := events.Narrate(s, st, beats, controllertest.Noon); len(again) > 0 {
				t.Errorf("told again: %v", again)
			}
		})
	}
}

// TestMissingNodesAreShown checks that a missing node is still listed in its place, with what was last known about it.
func TestMissingNodesAreShown(t *testing.T) {
	t.Parallel()
	s := controllertest.WholeState()
	silent := controllertest.Noon.Add(-90 * time.Second)
	controllertest.Lose(&s, "worker-2")
	s.Told.Nodes["worker-2"] = state.ToldNode{ID: "machine-of-worker-2", Silent: silent}
	controllertest.Lose(&s, "data-2")
	delete(s.Told.Nodes, "data-2")
	st := status.Of(s, controllertest.Stack, controllertest.Noon)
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

// TestStatusOfReplacedNode has a data node on a new machine, while the last check of Redis still saw the old one. That
// check is not valid for a cluster that may have lost a member since.
func TestStatusOfReplacedNode(t *testing.T) {
	t.Parallel()
	s := controllertest.WholeState()
	controllertest.Record(&s, "worker-2").ID = "new" // it holds no data
	if st := status.Of(s, controllertest.Stack, controllertest.Noon); !st.Healthy || !st.Settled {
		t.Errorf("with another worker: %q", st.Problems)
	}
	controllertest.Record(&s, "data-2").ID = "new"
	st := status.Of(s, controllertest.Stack, controllertest.Noon)
	if diff := cmp.Diff([]string{"the Redis Cluster has not been checked since data-2 joined"}, st.Problems); diff != "" || st.Healthy || st.Settled {
		t.Errorf("healthy %t, settled %t, problems (-want +got):\n%s", st.Healthy, st.Settled, diff)
	}
}

// TestBrokenService checks that a broken service of a team does not make the stack unhealthy, and is still reported.
func TestBrokenService(t *testing.T) {
	t.Parallel()
	s := controllertest.WholeState()
	s.Deployment.Services = []api.Service{{Name: "web", Instances: 1, Image: "web:1"}}
	for len(planner.Assignments(s.Target(), s.Assignments)) > 0 {
		for _, op := range planner.Assignments(s.Target(), s.Assignments) {
			s.Apply(op)
			s.Units[op.Assignment.Node][op.Assignment.Unit] = api.UnitStatus{Name: op.Assignment.Unit, Active: "active", Hash: op.Assignment.Hash}
		}
	}
	if st := status.Of(s, controllertest.Stack, controllertest.Noon); !st.Healthy || !st.Settled || st.Services[0].Ready != 1 || len(ofInstances(s)) > 0 {
		t.Fatalf("status %+v, problems %q", st, ofInstances(s))
	}
	s.Units["worker-1"]["app-web-1.service"] = api.UnitStatus{Name: "app-web-1.service", Active: "activating", Sub: "start-post"}
	st := status.Of(s, controllertest.Stack, controllertest.Noon)
	if !st.Healthy || st.Settled || st.Services[0].Ready != 0 || len(ofInstances(s)) != 1 {
		t.Errorf("healthy %v, settled %v, services %+v, problems %q", st.Healthy, st.Settled, st.Services, ofInstances(s))
	}
	for _, n := range st.Nodes {
		if n.State != api.NodeReady || (n.Starting == 1) != (n.Name == "worker-1") {
			t.Errorf("%s is %s, and %d of its instances start", n.Name, n.State, n.Starting)
		}
	}
}

func TestBrokenMonitoringOnlyWarns(t *testing.T) {
	t.Parallel()
	s := controllertest.WholeState()
	s.Deployment.Settings = map[string]json.RawMessage{api.SettingMonitoring: []byte("true")}
	s.Assignments = planner.Apply(s.Assignments, planner.Assignments(api.Target{Deployment: *s.Deployment}, s.Assignments))
	s.Units["worker-1"][api.PrometheusUnit] = api.UnitStatus{Name: api.PrometheusUnit, Active: "failed"}
	st := status.Of(s, controllertest.Stack, controllertest.Noon)
	failing, changing := st.Conditions.With(api.CodeAddonFailing), st.Conditions.With(api.CodeAddonChanging)
	if !st.Healthy || !st.Settled || len(failing) != 1 || len(changing) != 3 {
		t.Errorf("got the problems %q; settled: %v", st.Problems, st.Settled)
	}
}

func ofInstances(s state.State) api.Conditions {
	return statusAfter(s, 0).Conditions.With(api.CodeInstanceFailing, api.CodeInstanceChanging)
}
