package controller

import (
	"encoding/json"
	"net/http"
	"net/netip"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/etcd/discovery"
)

// TestFalseRecords has nodes whose records lie about everything that others could use. Only what the controllers have
// stored may count.
func TestFalseRecords(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	root := c.etcd(c.load("controller"))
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
		discovery.DeploymentKey: testDeployment(2, 3),
		discovery.PlacementKey:  api.Placement{Redis: []api.RedisPlace{{Node: "data-9", Shard: 2, Address: at("127.0.0.109:7102")}}},
		discovery.ToldKey:       told{Nodes: map[string]toldNode{elastic.Name: {ID: "i-1", Elastic: &elastic}}},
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

	s, err := (&controller{etcd: root}).read(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	leaving := record("data-9").Identity
	leaving.Address, leaving.Zone = "127.0.0.109", ""
	want := []api.NodeRecord{
		{Identity: testNode(api.RoleData, 1, 100), Redis: redis[:1]},
		{Identity: leaving, Redis: redis[1:]},
		{Identity: elastic, ID: "i-1"},
		{Identity: testNode(api.RoleWorker, 1, 20), HoldsEndpoint: true},
		{Identity: testNode(api.RoleWorker, 2, 20)},
	}
	if d := cmp.Diff(want, s.nodes, cmpopts.EquateEmpty(), cmpopts.IgnoreFields(api.NodeRecord{}, "Units")); d != "" {
		t.Errorf("records (-want +got):\n%s", d)
	}
	placed := api.Placement{Balancers: []string{"worker-1"}, Redis: []api.RedisPlace{
		{Node: "data-1", Shard: 1, Address: at("127.0.0.101:7101")}, {Node: "data-9", Shard: 2, Address: at("127.0.0.109:7102")},
	}}
	if d := cmp.Diff(placed, s.placed(), cmpopts.EquateComparable(netip.AddrPort{})); d != "" {
		t.Errorf("placement (-want +got):\n%s", d)
	}
	l := &leader{controller: &controller{etcd: root}, elected: clientv3.Compare(clientv3.Version(discovery.DeploymentKey), ">", 0)}
	for range 2 { // the second time there is nothing to write
		if err := l.publishPlacement(t.Context(), s); err != nil {
			t.Fatal(err)
		}
		if s, err = l.read(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	if kept, err := root.Get(t.Context(), discovery.PlacementKey); err != nil || kept.Kvs[0].Version != 2 {
		t.Errorf("the placement was written %d times, %v", kept.Kvs[0].Version, err)
	}
	if u, found := s.units["data-1"]["a]0;"]; !found || u.Message != "one\ntwo[2J" {
		t.Errorf("a terminal would obey %+v", s.units["data-1"])
	}
	locked := s
	locked.revoked = revocations{"data-1": {Out: true}}
	if err := locked.checkPlace(testNode(api.RoleData, 9, 100)); !refused(err, http.StatusForbidden, "no unknown node of its role") {
		t.Errorf("a revoked node with another name and address: %v", err)
	}
	if err := s.checkPlace(testNode(api.RoleData, 3, 100)); err != nil {
		t.Errorf("data-3 cannot join because others claim its address: %v", err)
	}
	if err := s.checkPlace(testNode(api.RoleData, 1, 100)); err == nil {
		t.Error("data-1 joins while another machine lives under its name")
	}
}
