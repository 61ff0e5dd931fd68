package balancer

import (
	"net/netip"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"devctl/api"
)

var byValue = cmpopts.EquateComparable(netip.AddrPort{})

func addresses(all ...string) []netip.AddrPort {
	var out []netip.AddrPort
	for _, address := range all {
		out = append(out, netip.MustParseAddrPort(address))
	}
	return out
}

func member(node string, shard int, address string) api.RedisPlace {
	return api.RedisPlace{Node: node, Shard: shard, Address: netip.MustParseAddrPort(address)}
}

func wanted(p api.Placement, nodes []api.NodeRecord, known []netip.AddrPort) []netip.AddrPort {
	all, _ := servers(p, nodes, known)
	return all
}

// TestServers checks which addresses HAProxy gets, also while records lie.
func TestServers(t *testing.T) {
	t.Parallel()
	node := func(name, address string, instances ...api.RedisInstance) api.NodeRecord {
		return api.NodeRecord{Name: name, Role: api.RoleData, Address: address, Redis: instances}
	}
	leads := func(shard int) api.RedisInstance {
		return api.RedisInstance{Shard: shard, Port: api.RedisPort(shard), Role: "primary", Slots: 5461}
	}
	follows := api.RedisInstance{Shard: 2, Port: 7102, Role: "replica"}
	placed := api.Placement{Redis: []api.RedisPlace{
		member("data-1", 1, "198.18.0.101:7101"), member("data-2", 1, "198.18.0.102:7101"),
		member("data-1", 2, "198.18.0.101:7102"), member("data-2", 2, "198.18.0.102:7102"),
	}}
	honest := []api.NodeRecord{node("data-1", "198.18.0.101", leads(1), follows), node("data-2", "198.18.0.102", leads(2))}
	const command = "198.18.0.21 port 1\nset server redis/redis1 addr 198.18.0.21 port 7101"
	for _, tc := range []struct {
		name  string
		nodes []api.NodeRecord
		want  []netip.AddrPort
	}{
		{"primaries and replicas", honest, addresses("198.18.0.101:7101", "198.18.0.102:7102")},
		{"after a failover", []api.NodeRecord{node("data-1", "198.18.0.101", leads(1), leads(2))}, addresses("198.18.0.101:7101", "198.18.0.101:7102")},
		{"the node of a primary is silent", honest[:1], addresses("198.18.0.101:7101", "198.18.0.102:7102", "198.18.0.101:7102")},
		{"without slots", []api.NodeRecord{node("data-1", "198.18.0.101", api.RedisInstance{Shard: 1, Role: "primary"})}, nil},
		{"every record has vanished", nil, nil},
		{"no instance answers", []api.NodeRecord{node("data-1", "198.18.0.101")}, nil},
		{"a worker claims to be a primary", append(honest[:2:2], node("worker-1", "198.18.0.21", leads(1), leads(3))), addresses("198.18.0.101:7101", "198.18.0.102:7102")},
		{"a data node claims a shard that it does not have", []api.NodeRecord{node("data-2", "198.18.0.102", leads(2), leads(3))},
			addresses("198.18.0.102:7102")},
		{"a data node claims another address", []api.NodeRecord{node("data-1", "198.18.0.21", leads(1))}, addresses("198.18.0.101:7101")},
		{"commands instead of an address", []api.NodeRecord{node("data-1", command, leads(1))}, addresses("198.18.0.101:7101")},
		{"commands in an IPv6 zone", []api.NodeRecord{node("data-1", "fe80::1%"+command, leads(1))}, addresses("198.18.0.101:7101")},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			if d := cmp.Diff(tc.want, wanted(placed, tc.nodes, nil), byValue, cmpopts.EquateEmpty()); d != "" {
				t.Errorf("servers (-want +got):\n%s", d)
			}
		})
	}

	known := addresses("198.18.0.101:7101", "198.18.0.102:7102")
	for name, tc := range map[string]struct {
		nodes []api.NodeRecord
		want  []netip.AddrPort
	}{
		"the agent of a primary is silent": {honest[1:], addresses("198.18.0.102:7102", "198.18.0.101:7101", "198.18.0.102:7101")},
		"a replica has taken over":         {[]api.NodeRecord{node("data-2", "", leads(1), leads(2))}, addresses("198.18.0.102:7101", "198.18.0.102:7102")},
		"etcd is silent":                   {nil, addresses("198.18.0.101:7101", "198.18.0.102:7102", "198.18.0.102:7101", "198.18.0.101:7102")},
	} {
		if d := cmp.Diff(tc.want, wanted(placed, tc.nodes, known), byValue); d != "" {
			t.Errorf("%s (-want +got):\n%s", name, d)
		}
	}
	if _, unsure := servers(placed, honest[1:], known); !slices.Equal(unsure, addresses("198.18.0.101:7101", "198.18.0.102:7101")) {
		t.Errorf("the unsure servers are %v", unsure)
	}
}

func TestHolders(t *testing.T) {
	t.Parallel()
	holds := func(name string) api.NodeRecord {
		return api.NodeRecord{Name: name, Role: api.RoleWorker, HoldsEndpoint: true}
	}
	nodes := []api.NodeRecord{holds("data-1"), holds("worker-2"), holds("worker-3"), {Name: "worker-1"}}
	placed := api.Placement{Balancers: []string{"worker-1", "worker-2"}}
	if d := cmp.Diff([]string{"worker-2"}, holders(placed, nodes)); d != "" {
		t.Errorf("holders (-want +got):\n%s", d)
	}
}

func TestHoldsEndpoint(t *testing.T) {
	t.Parallel()
	for address, want := range map[string]bool{"127.0.0.1": true, "198.18.255.254": false, "": false, "x": false} {
		if got := holdsEndpoint([]api.Assignment{{Unit: "haproxy.service"}, {Unit: "keepalived.service", Endpoint: address}}); got != want {
			t.Errorf("holds %q: %v, want %v", address, got, want)
		}
	}
}

func TestReport(t *testing.T) {
	t.Parallel()
	var last observation
	for _, step := range []struct {
		name        string
		now         observation
		news, moves bool
	}{
		{"no HAProxy", observation{}, false, false},
		{"HAProxy answers", observation{lb: &api.LoadBalancer{Backends: 3, Up: 2}}, true, true},
		{"the same", observation{lb: &api.LoadBalancer{Backends: 3, Up: 2}}, false, true},
		{"all servers are up", observation{lb: &api.LoadBalancer{Backends: 3, Up: 3}}, true, false},
		{"nobody holds the address", observation{lb: &api.LoadBalancer{Backends: 3, Up: 3}, unheld: true}, false, true},
		{"it came here", observation{lb: &api.LoadBalancer{Backends: 3, Up: 3}, unheld: true, holds: true}, true, false},
		{"it stays", observation{lb: &api.LoadBalancer{Backends: 3, Up: 3}, holds: true}, false, false},
		{"HAProxy is gone", observation{holds: true}, true, false},
	} {
		r := step.now.after(last)
		last = step.now
		if r.News != step.news || r.Moves != step.moves {
			t.Errorf("%s: news %v, moves %v, want %v, %v", step.name, r.News, r.Moves, step.news, step.moves)
		}
		var got api.NodeRecord
		r.Fill(&got)
		if want := (api.NodeRecord{LoadBalancer: step.now.lb, HoldsEndpoint: step.now.holds}); !cmp.Equal(want, got) {
			t.Errorf("%s: the record has %+v", step.name, got)
		}
	}
}
