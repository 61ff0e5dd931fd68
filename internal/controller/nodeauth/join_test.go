package nodeauth

import (
	"context"
	"encoding/json"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"devctl/api"
	"devctl/internal/controller/assign"
	"devctl/internal/controller/controllertest"
	"devctl/internal/controller/events"
	"devctl/internal/controller/server"
	"devctl/internal/controller/state"
	"devctl/internal/controller/status"
	"devctl/internal/etcd/discovery"
	"devctl/internal/etcd/discovery/etcdtest"
	"devctl/internal/planner"
)

// TestElasticJoin checks which nodes may join as elastic workers. Other nodes join as before.
func TestElasticJoin(t *testing.T) {
	t.Parallel()
	d := controllertest.ElasticDeployment()
	worker := func(name, address string) api.Identity {
		return api.Identity{Stack: controllertest.Stack, Name: name, Role: api.RoleWorker, Zone: "a", Address: address}
	}
	live := worker("worker-0aaaaaaa", "127.0.0.31")
	for _, tc := range []struct {
		name       string
		deployment *api.Deployment
		id         api.Identity
		status     int
		want       string
	}{
		{"new", &d, worker("worker-0bbbbbbb", "127.0.0.32"), 0, ""},
		{"again", &d, live, 0, ""},
		{"outside", &d, worker("worker-0bbbbbbb", "127.0.1.32"), http.StatusForbidden, "worker-0bbbbbbb at 127.0.1.32 is not an elastic worker: their addresses are in 127.0.0.0/24, and their names contain the end of the machine's ID"},
		{"numbered", &d, worker("worker-1", "127.0.0.32"), http.StatusForbidden, "worker-1 at 127.0.0.32 is not an elastic worker: their addresses are in 127.0.0.0/24, and their names contain the end of the machine's ID"},
		{"at another's address", &d, worker("worker-0bbbbbbb", "127.0.0.31"), http.StatusConflict, "worker-0aaaaaaa is alive at 127.0.0.31; worker-0bbbbbbb cannot be there too"},
		{"under another's name", &d, worker("worker-0aaaaaaa", "127.0.0.33"), http.StatusConflict, "worker-0aaaaaaa is alive at 127.0.0.31; it cannot be at 127.0.0.33 too"},
		{"at a data node's address", &d, worker("worker-0bbbbbbb", "127.0.0.101"), http.StatusConflict, "the deployment has data-1 at 127.0.0.101, not worker-0bbbbbbb"},
		{"data node", &d, controllertest.Node(api.RoleData, 1, 100), 0, ""},
		{"before anything is deployed", nil, worker("worker-0bbbbbbb", "127.0.0.32"), http.StatusForbidden, `"worker-0bbbbbbb" is not a valid name for role "worker": want worker-1, worker-2 …`},
	} {
		s := state.State{Deployment: tc.deployment, Nodes: []api.NodeRecord{{Identity: live}}}
		err := checkPlace(s, tc.id)
		refusal, _ := err.(*api.Error)
		if tc.want == "" && err != nil || tc.want != "" && (refusal == nil || refusal.Message != tc.want || refusal.Status != tc.status) {
			t.Errorf("%s: %v, want %d %s", tc.name, err, tc.status, tc.want)
		}
	}
}

// TestFalseRecords has nodes whose records lie about everything that others could use. Only what the controllers have
// stored may count.
func TestFalseRecords(t *testing.T) {
	t.Parallel()
	l := controllertest.Lead(t)
	root := l.Etcd
	at := func(address string) netip.AddrPort { return netip.MustParseAddrPort(address) }
	lie := api.Identity{Stack: "other", Role: api.RoleData, Zone: "\x1b[2J", Address: "127.0.0.103"}
	redis := []api.RedisInstance{{Shard: 1, Role: "primary", Slots: 16384}, {Shard: 2, Role: "primary", Slots: 16384}}
	record := func(name string) api.NodeRecord {
		id := lie
		id.Name = name
		return api.NodeRecord{Identity: id, HoldsEndpoint: true, Redis: redis}
	}
	talking := record("data-1")
	talking.Units = []api.UnitStatus{{Name: "a\x1b]0;", Message: "one\ntwo\x1b[2J"}}
	elastic := api.Identity{Name: "worker-0aaaaaaa", Role: api.RoleWorker, Zone: "a", Address: "127.0.0.31"}
	for key, value := range map[string]any{
		discovery.DeploymentKey: controllertest.Deployment(2, 3),
		discovery.PlacementKey:  api.Placement{Redis: []api.RedisPlace{{Node: "data-9", Shard: 2, Address: at("127.0.0.109:7102")}}},
		discovery.ToldKey:       state.Told{Nodes: map[string]state.ToldNode{elastic.Name: {ID: "i-1", Elastic: &elastic}}},
		discovery.AssignmentKey("worker-1", "haproxy.service"): api.Assignment{Node: "worker-1", Unit: "haproxy.service"},
		discovery.AssignmentKey("data-1", "redis-1.service"):   api.Assignment{Node: "data-1", Unit: "redis-1.service", Shard: 1},
		discovery.AssignmentKey("data-9", "redis-2.service"):   api.Assignment{Node: "data-9", Unit: "redis-2.service", Shard: 2},
		discovery.NodeKey("worker-1"):                          record("worker-1"),
		discovery.NodeKey("worker-2"):                          record("worker-2"),
		discovery.NodeKey("data-1"):                            talking,
		discovery.NodeKey("data-9"):                            record("data-9"), // it leaves the stack
		discovery.NodeKey(elastic.Name):                        record(elastic.Name),
	} {
		text, err := json.Marshal(value)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := root.Put(t.Context(), key, string(text)); err != nil {
			t.Fatal(err)
		}
	}

	s, err := l.Read(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	leaving := record("data-9").Identity
	leaving.Address, leaving.Zone = "127.0.0.109", ""
	want := []api.NodeRecord{
		{Identity: controllertest.Node(api.RoleData, 1, 100), Redis: redis[:1]},
		{Identity: leaving, Redis: redis[1:]},
		{Identity: elastic, ID: "i-1"},
		{Identity: controllertest.Node(api.RoleWorker, 1, 20), HoldsEndpoint: true},
		{Identity: controllertest.Node(api.RoleWorker, 2, 20)},
	}
	if d := cmp.Diff(want, s.Nodes, cmpopts.EquateEmpty(), cmpopts.IgnoreFields(api.NodeRecord{}, "Units")); d != "" {
		t.Errorf("records (-want +got):\n%s", d)
	}
	placed := api.Placement{Balancers: []string{"worker-1"}, Redis: []api.RedisPlace{
		{Node: "data-1", Shard: 1, Address: at("127.0.0.101:7101")}, {Node: "data-9", Shard: 2, Address: at("127.0.0.109:7102")},
	}}
	for range 2 { // the second time there is nothing to write
		if err := assign.PublishPlacement(t.Context(), l, s); err != nil {
			t.Fatal(err)
		}
		if s, err = l.Read(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	if d := cmp.Diff(placed, s.Placement, cmpopts.EquateComparable(netip.AddrPort{})); d != "" {
		t.Errorf("placement (-want +got):\n%s", d)
	}
	if kept, err := root.Get(t.Context(), discovery.PlacementKey); err != nil || kept.Kvs[0].Version != 2 {
		t.Errorf("the placement was written %d times, %v", kept.Kvs[0].Version, err)
	}
	if u, found := s.Units["data-1"]["a]0;"]; !found || u.Message != "one\ntwo[2J" {
		t.Errorf("a terminal would obey %+v", s.Units["data-1"])
	}
	locked := s
	locked.Revoked = state.Revocations{"data-1": {Out: true}}
	if err := checkPlace(locked, controllertest.Node(api.RoleData, 9, 100)); !controllertest.Refused(err, http.StatusForbidden, "no unknown node of its role") {
		t.Errorf("a revoked node with another name and address: %v", err)
	}
	if err := checkPlace(s, controllertest.Node(api.RoleData, 3, 100)); err != nil {
		t.Errorf("data-3 cannot join because others claim its address: %v", err)
	}
	if err := checkPlace(s, controllertest.Node(api.RoleData, 1, 100)); err == nil {
		t.Error("data-1 joins while another machine lives under its name")
	}
}

// TestElasticWorkersComeAndGo lets elastic workers join and leave, and checks which of them become load balancers and
// what is reported.
func TestElasticWorkersComeAndGo(t *testing.T) {
	t.Parallel()
	d := controllertest.ElasticDeployment()
	s := controllertest.WholeState()
	controllertest.Lose(&s, "worker-1")
	controllertest.Lose(&s, "worker-2")
	s.Deployment, s.Deployed = &d, "abc"
	s.Told.Nodes = map[string]state.ToldNode{}
	s.Assignments = slices.DeleteFunc(s.Assignments, func(a api.Assignment) bool { return strings.HasPrefix(a.Node, "worker-") })
	come := func(name, address string) {
		s.Nodes = append(s.Nodes, api.NodeRecord{ID: "i-" + name, Identity: api.Identity{Stack: controllertest.Stack, Name: name, Role: api.RoleWorker, Zone: "a", Address: address}})
	}
	balancers := func() (out []string) {
		for _, op := range planner.Assignments(s.Target(), s.Assignments) {
			s.Apply(op)
		}
		for _, a := range s.Assignments {
			if a.Unit == "haproxy.service" {
				out = append(out, a.Node)
			}
		}
		slices.Sort(out)
		return out
	}
	var heard []string
	tell := func() {
		events, after := events.Narrate(s, status.Of(s, controllertest.Stack, controllertest.Noon), nil, controllertest.Noon)
		s.Told = after
		heard = nil
		for _, e := range events {
			if strings.HasPrefix(e.Node, "worker-") && e.Unit == "" {
				heard = append(heard, e.Message)
			}
		}
	}
	check := func(step string, balance []string, missing []string, told ...string) {
		t.Helper()
		if diff := cmp.Diff(balance, balancers()); diff != "" {
			t.Errorf("%s: load balancers (-want +got):\n%s", step, diff)
		}
		tell()
		if diff := cmp.Diff(missing, slices.DeleteFunc(status.NodeProblems(s, s.Missing(), controllertest.Noon).Sentences(), func(m string) bool { return !strings.Contains(m, "worker") })); diff != "" {
			t.Errorf("%s: missing (-want +got):\n%s", step, diff)
		}
		if diff := cmp.Diff(told, heard); diff != "" {
			t.Errorf("%s: told (-want +got):\n%s", step, diff)
		}
	}
	check("nobody yet", nil, []string{"0 of at least 2 workers are running"})
	come("worker-0bbbbbbb", "127.0.0.32")
	come("worker-0ccccccc", "127.0.0.33")
	check("two come", []string{"worker-0bbbbbbb", "worker-0ccccccc"}, nil,
		"worker-0bbbbbbb joined (worker, zone a, 127.0.0.32)", "worker-0ccccccc joined (worker, zone a, 127.0.0.33)")
	controllertest.Lose(&s, "worker-0bbbbbbb")
	check("one is silent, and there is no other", []string{"worker-0bbbbbbb", "worker-0ccccccc"},
		[]string{"worker-0bbbbbbb has been silent for 0s", "1 of at least 2 workers are running"},
		"worker-0bbbbbbb stopped sending heartbeats (last one at 12:00:00 UTC)")
	check("it stays silent", []string{"worker-0bbbbbbb", "worker-0ccccccc"},
		[]string{"worker-0bbbbbbb has been silent for 0s", "1 of at least 2 workers are running"})
	come("worker-0aaaaaaa", "127.0.0.32") // the group has created another one, and the cloud has given it the same address
	if err := checkPlace(s, s.Nodes[len(s.Nodes)-1].Identity); err != nil {
		t.Errorf("the new worker may not join: %v", err)
	}
	check("another takes over", []string{"worker-0aaaaaaa", "worker-0ccccccc"}, nil, "worker-0aaaaaaa joined (worker, zone a, 127.0.0.32)")
	come("worker-0bbbbbbb", "127.0.0.35")
	check("the first is back, and not needed", []string{"worker-0aaaaaaa", "worker-0ccccccc"}, nil, "worker-0bbbbbbb joined (worker, zone a, 127.0.0.35)")
	controllertest.Lose(&s, "worker-0bbbbbbb")
	check("it leaves for good", []string{"worker-0aaaaaaa", "worker-0ccccccc"}, nil, "worker-0bbbbbbb left the stack")
	if _, known := s.Told.Nodes["worker-0bbbbbbb"]; known {
		t.Error("a worker that left is remembered for ever")
	}
}

func TestJoinsOnlyFromInside(t *testing.T) {
	t.Parallel()
	self := api.Identity{Address: "10.20.0.11"}
	for address, admitted := range map[string]bool{"10.20.200.7": true, "10.21.0.7": false, "203.0.113.7": false} {
		err := checkJoin(self, "bootstrap-data", address, api.Identity{Name: "data-9", Role: api.RoleData, Address: address})
		if (err == nil) != admitted {
			t.Errorf("from %s: %v", address, err)
		}
	}
}

// TestAliasOfRevokedWorker has a worker that joined under another name while it was revoked.
func TestAliasOfRevokedWorker(t *testing.T) {
	t.Parallel()
	all := withAliases(state.Revocations{"worker-a": {Count: 1, Out: true, Address: "198.18.0.21"}}, map[string]string{"worker-b": "198.18.0.21", "worker-c": "198.18.0.22"})
	if !ends(all, "worker-b") || ends(all, "worker-c") {
		t.Errorf("the revocations are %+v", all)
	}
}

// TestNoAnswerRemovesNoUser checks that checks without an answer from etcd do not count.
func TestNoAnswerRemovesNoUser(t *testing.T) {
	t.Parallel()
	member := etcdtest.Start(t)
	l := &Registry{Backend: server.Backend{Store: controllertest.Lead(t, member).Store}}
	member.Stop()
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	absences := map[string]int{"worker-0bbbbbbb": Grace - 1}
	if err := l.Tidy(ctx, absences); err == nil {
		t.Error("there is an answer from nobody")
	}
	if absences["worker-0bbbbbbb"] != Grace-1 {
		t.Errorf("it counts as look %d", absences["worker-0bbbbbbb"])
	}
}
