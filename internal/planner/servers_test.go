package planner

import (
	"slices"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/kinds/capacity"
)

// TestRoom requests Redis servers one after the other, in a stack of three workers with 1000 MiB each.
func TestRoom(t *testing.T) {
	t.Parallel()
	const mib = 1 << 20
	d := running(3)
	d.Sizes = map[string]int64{"worker-1": 1000 * mib, "worker-2": 1000 * mib, "worker-3": 1000 * mib}
	for i, n := range d.Nodes {
		d.Nodes[i].Zone = map[string]string{"worker-1": "a", "worker-2": "a", "worker-3": "b"}[n.Name]
	}
	var current []api.Assignment
	for _, tc := range []struct {
		name     string
		memory   int64 // MiB
		replicas int
		want     string // the workers of its copies, or the refusal
	}{
		{"small", 100, 0, "worker-1"},
		{"next-to-it", 200, 0, "worker-1"},
		{"large", 800, 0, "worker-2"},
		{"apart", 200, 2, "worker-2 worker-3 worker-1"}, // the other zone comes before the fuller worker
		{"too-large", 900, 0, "no worker has 900 MiB free: worker-1 has 500 MiB, worker-2 has 0 MiB, worker-3 has 800 MiB"},
		{"too-many", 600, 1, "the workers have no room for 2 members of 600 MiB: worker-1 has 500 MiB, worker-2 has 0 MiB, worker-3 has 800 MiB"},
		{"last", 500, 0, "worker-1"},
	} {
		s := api.RedisServer{Name: tc.name, Memory: tc.memory * mib, Replicas: tc.replicas}
		got := capacity.NoRoom(d, current, s)
		if got == "" {
			d.Servers = append(d.Servers, s)
			var nodes []string
			for _, op := range Assignments(d, current) {
				if op.Kind == Put && op.Creates() {
					current = append(current, op.Assignment)
				}
				if op.Assignment.Service == s.Service() {
					nodes = append(nodes, op.Assignment.Node)
				}
			}
			got = strings.Join(nodes, " ")
		}
		if got != tc.want {
			t.Errorf("%s: %s, want %s", tc.name, got, tc.want)
		}
	}
	d.Volumes = map[string]string{"large_redis": "worker-2"}
	const want = "the data of large is on worker-2, which has only 800 MiB for it"
	if got := capacity.NoRoom(d, current, api.RedisServer{Name: "large", Memory: 801 * mib}); got != want {
		t.Errorf("more memory: %s, want %s", got, want)
	}
}

// TestReplicaIsApart checks that the second of two workers gets a server's replica, unless it is drained.
func TestReplicaIsApart(t *testing.T) {
	t.Parallel()
	const mib = 1 << 20
	server := api.RedisServer{Name: "queue", Memory: 100 * mib, Replicas: 1}
	for name, tc := range map[string]struct {
		change func(*api.Target)
		want   string // the workers of the copies, or the refusal
	}{
		"silent":  {func(d *api.Target) { d.Silent = []string{"worker-2"} }, "worker-1 worker-2"},
		"full":    {func(d *api.Target) { d.Sizes["worker-2"] = 50 * mib }, "the workers have no room for 2 members of 100 MiB: worker-1 has 1000 MiB, worker-2 has 50 MiB"},
		"drained": {func(d *api.Target) { d.Drained = []string{"worker-2"} }, "worker-1 worker-1"},
	} {
		d := running(2)
		d.Sizes = map[string]int64{"worker-1": 1000 * mib}
		tc.change(&d)
		got := capacity.NoRoom(d, nil, server)
		if got == "" {
			d.Servers = []api.RedisServer{server}
			var nodes []string
			for _, op := range Assignments(d, nil) {
				if op.Assignment.Service == server.Service() {
					nodes = append(nodes, op.Assignment.Node)
				}
			}
			got = strings.Join(nodes, " ")
		}
		if got != tc.want {
			t.Errorf("%s: %s, want %s", name, got, tc.want)
		}
	}
}

// TestDurableWaitsForItsReplica checks that a durable server does not demand a replica that has no node yet.
func TestDurableWaitsForItsReplica(t *testing.T) {
	t.Parallel()
	const mib = 1 << 20
	d := running(1)
	spare := api.Identity{Name: "worker-2", Role: api.RoleWorker, Zone: "b", Address: "10.0.0.22"}
	d.Spares, d.Sizes = []api.Identity{spare}, map[string]int64{"worker-1": 1000 * mib, "worker-2": 1000 * mib}
	d.Servers = []api.RedisServer{{Name: "queue", Memory: 100 * mib, Durable: true}}
	var current []api.Assignment
	for _, op := range Assignments(d, nil) {
		current = append(current, op.Assignment)
	}
	changed := func() (units []string) {
		for _, op := range Assignments(d, current) {
			if op.Assignment.Service == "queue_redis" {
				units = append(units, op.Assignment.Unit)
			}
		}
		return units
	}
	d.Servers[0].Replicas = 1
	if units := changed(); len(units) > 0 {
		t.Errorf("before the spare runs, %v change", units)
	}
	d.Nodes = append(d.Nodes, spare)
	for _, want := range []string{"app-queue_redis-2.service", "app-queue_redis-1.service"} { // the replica's node may not respond
		if units := changed(); !slices.Equal(units, []string{want}) {
			t.Fatalf("with the spare, %v change, want %s", units, want)
		}
		for _, op := range Assignments(d, current) {
			if op.Creates() {
				current = append(current, op.Assignment)
			}
		}
	}
}
