// Package controllertest has the stacks, states and stores that the tests of the controller's packages share.
package controllertest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/base/version"
	"devctl/internal/controller/events"
	"devctl/internal/controller/state"
	"devctl/internal/controller/status"
	"devctl/internal/controller/store"
	"devctl/internal/etcd/discovery/etcdtest"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/redis/rediscluster"
	"devctl/internal/planner"
	"devctl/test/poll"
)

const Stack = "test"

var Noon = time.Date(2026, 11, 21, 12, 0, 0, 0, time.UTC)

// Deployment returns the default stack's deployment, on loopback addresses.
func Deployment(workers, data int) api.Deployment {
	d := api.Deployment{
		Stack:    Stack,
		Redis:    api.RedisSpec{Shards: 3, Replicas: 1, MaxMemory: 64 << 20, NodeTimeoutMS: 2000},
		Balancer: api.BalancerSpec{Instances: 2, Port: 7010, StatsPort: 7020},
		Endpoint: api.EndpointSpec{Address: "198.18.0.10", Prefix: 24, RouterID: 7},
		Images:   api.ServiceImages{Redis: "redis:1", HAProxy: "haproxy:1", Keepalived: "keepalived:1"},
	}
	add := func(role api.Role, count, base int) {
		for i := range count {
			d.Nodes = append(d.Nodes, Node(role, i+1, base))
		}
	}
	add(api.RoleData, data, 100)
	add(api.RoleMain, 1, 10)
	add(api.RoleWorker, workers, 20)
	return d
}

// Node returns the nth node of a role; base is the start of their addresses.
func Node(role api.Role, n, base int) api.Identity {
	return api.Identity{Stack: Stack, Role: role, Name: fmt.Sprintf("%s-%d", role, n),
		Zone: string(rune('a' + (n-1)%3)), Address: fmt.Sprintf("127.0.0.%d", base+n)}
}

// ElasticDeployment returns a deployment with elastic workers.
func ElasticDeployment() api.Deployment {
	d := Deployment(2, 3)
	d.Nodes = slices.DeleteFunc(d.Nodes, func(id api.Identity) bool { return id.Role == api.RoleWorker })
	d.Workers = &api.ElasticWorkers{Network: "127.0.0.0/24", Min: 2}
	return d
}

// WorkingMains returns a deployment that has only the main nodes with these numbers.
func WorkingMains(numbers ...int) api.Deployment {
	d := Deployment(0, 0)
	d.Nodes, d.Redis.Shards, d.Balancer.Port, d.Balancer.Instances = nil, 0, 0, len(numbers)
	for _, number := range numbers {
		node := Node(api.RoleMain, number, 10)
		node.Works = true
		d.Nodes = append(d.Nodes, node)
	}
	return d
}

// WholeState returns a stack on which everything runs and everything has been reported.
func WholeState() state.State {
	d := Deployment(2, 3)
	s := state.State{Leading: true, Deployment: &d, Deployed: "abc", Units: map[string]map[string]api.UnitStatus{}}
	for _, op := range planner.Assignments(api.Target{Deployment: d}, nil) {
		s.Assignments = append(s.Assignments, op.Assignment)
	}

	for _, n := range d.Nodes {
		r := api.NodeRecord{Identity: n, ID: "machine-of-" + n.Name, LastHeartbeat: Noon, HoldsEndpoint: n.Name == "worker-1"}
		r.Version = version.Version
		if n.Role == api.RoleWorker {
			r.LoadBalancer = &api.LoadBalancer{Backends: 3, Up: 3}
		}
		s.Nodes = append(s.Nodes, r)
		s.Units[n.Name] = map[string]api.UnitStatus{"devctl-agent.service": {Name: "devctl-agent.service", Active: "active"}}
	}

	for _, a := range s.Assignments {
		s.Units[a.Node][a.Unit] = api.UnitStatus{Name: a.Unit, Active: "active", Sub: "running", Hash: a.Hash}
	}

	seen := rediscluster.Observation{
		State: "ok", SlotsAssigned: rediscluster.Slots, Primaries: 3, Replicas: 3,
		Machines: map[string]string{},
	}
	for _, n := range s.Nodes {
		seen.Machines[n.Name] = n.ID
	}
	s.Values = kind.Values{rediscluster.Key.String(): seen}

	_, s.Told = events.Narrate(s, status.Of(s, Stack, Noon), nil, Noon)
	s.Told.Deployed = s.Deployed
	return s
}

// See sets the status of the Redis Cluster.
func See(s *state.State, st api.RedisStatus) {
	rediscluster.Key.Set(s.Values, rediscluster.Observation{RedisStatus: st, Machines: rediscluster.Key.In(s.Values).Machines})
}

// Record returns the record of a live node.
func Record(s *state.State, name string) *api.NodeRecord {
	for i := range s.Nodes {
		if s.Nodes[i].Name == name {
			return &s.Nodes[i]
		}
	}
	return nil
}

// Lose makes a node silent.
func Lose(s *state.State, name string) {
	var left []api.NodeRecord
	for _, n := range s.Nodes {
		if n.Name != name {
			left = append(left, n)
		}
	}
	s.Nodes = left
	delete(s.Units, name)
}

// Lead returns the term of a leader that stays elected. Without members, it starts a real etcd.
func Lead(t *testing.T, members ...*etcdtest.Member) *store.Term {
	t.Helper()
	if len(members) == 0 {
		members = append(members, etcdtest.Start(t))
	}
	db := &store.Store{Etcd: etcdtest.Dial(t, members...), Log: slog.New(slog.DiscardHandler)}
	t.Cleanup(db.Close)
	for _, m := range members {
		m.WaitHealthy()
		db.Mains = append(db.Mains, api.Peer{Name: m.Name, Address: "127.0.0.1"})
	}
	return &store.Term{Store: db, Elected: clientv3.Compare(clientv3.Version("none"), "=", 0)}
}

// ReadState returns the state, or ends the test.
func ReadState(t *testing.T, l *store.Term) state.State {
	t.Helper()
	s, err := l.Read(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// PutJSON stores a value.
func PutJSON(t *testing.T, cli *clientv3.Client, key string, value any) {
	t.Helper()
	text, err := json.Marshal(value)
	if err == nil {
		_, err = cli.Put(t.Context(), key, string(text))
	}
	if err != nil {
		t.Fatal(err)
	}
}

// Get returns the value of a key, or "".
func Get(t *testing.T, cli *clientv3.Client, key string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), poll.Limit)
	defer cancel()
	resp, err := cli.Get(ctx, key)
	if err != nil {
		t.Fatal(err)
	}
	if len(resp.Kvs) == 0 {
		return ""
	}
	return string(resp.Kvs[0].Value)
}

// Refused reports whether the API has refused a request in this way.
func Refused(err error, status int, message string) bool {
	refusal, ok := errors.AsType[*api.Error](err)
	return ok && refusal.Status == status && strings.Contains(refusal.Message, message)
}
