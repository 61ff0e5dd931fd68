package rediscluster

import (
	"context"
	"log/slog"
	"net"
	"slices"
	"testing"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/proxy/haproxy"
	"devctl/test/program"
)

func TestMembersWaitForTheirPorts(t *testing.T) {
	t.Parallel()
	const main, worker, data = 0, 1, 2
	for name, tc := range map[string]struct {
		change func(s *kind.State)
		want   bool
	}{
		"all is ready":               {func(*kind.State) {}, true},
		"HAProxy has not reloaded":   {func(s *kind.State) { s.Nodes[worker].LoadBalancer.Config = "old" }, false},
		"the node does not forward":  {func(s *kind.State) { s.Nodes[data].Redis[0].Direct = true }, false},
		"the node has not reported":  {func(s *kind.State) { s.Nodes[data].Redis = nil }, false},
		"clients connect to members": {func(s *kind.State) { s.Deployment.Balancer.Shards = 0 }, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := api.Deployment{Balancer: api.BalancerSpec{Port: 7010, Shards: 1}}
			loaded := haproxy.ConfigID(haproxy.Files(d.Balancer, api.Identity{})[0].Content)
			s := kind.State{
				Deployment: &d,
				Nodes: kind.Nodes{
					main:   {Name: "main-1"},
					worker: {Name: "worker-1", LoadBalancer: &api.LoadBalancer{Up: 1, Config: loaded}},
					data:   {Name: "data-1", Redis: []api.RedisInstance{{Shard: 1}}},
				},
				Assignments: []api.Assignment{{Node: "worker-1", Unit: haproxy.UnitName}, {Node: "data-1", Shard: 1}},
			}
			s.Sorted = func() (api.Target, []api.Assignment) { return api.Target{Deployment: d}, s.Assignments }

			tc.change(&s)
			if got := Members(s)[0].Forwarded; got != tc.want {
				t.Errorf("the member may announce its own port: %t, want %t", got, tc.want)
			}
		})
	}
}

func TestAgentLoadsMissingRules(t *testing.T) {
	t.Parallel()
	var launched [][]string
	node := kind.Node{Address: program.Loopback() + ".1", Log: slog.New(slog.DiscardHandler)}
	node.Launch = func(_ context.Context, _ string, argv ...string) error {
		launched = append(launched, argv)
		return nil
	}

	var f forwarding
	if f.ensure(t.Context(), node, 2) {
		t.Error("a closed port counts as forwarded")
	}
	if len(launched) != 1 || !slices.Equal(launched[0], []string{api.Daemon, "forward-redis", node.Address}) {
		t.Errorf("it has launched %q", launched)
	}

	l, err := net.Listen("tcp", node.Address+":17205")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if !f.ensure(t.Context(), node, 2) || len(launched) != 1 {
		t.Errorf("an open port does not count, and it has launched %q", launched)
	}
}
