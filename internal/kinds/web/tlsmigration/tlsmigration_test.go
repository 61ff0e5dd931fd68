package tlsmigration

import (
	"testing"

	"devctl/api"
	"devctl/internal/kinds/kind"
)

func TestNext(t *testing.T) {
	t.Parallel()
	const plain, clients, servers, done = api.TransportPlain, api.TransportClients, api.TransportServers, api.TransportTLS
	nodes := []api.Identity{{Name: "main-1"}, {Name: "worker-1"}}
	proxy := api.Assignment{Node: "worker-1", Unit: "proxy", Service: api.ServiceProxy, Hash: "new"}
	nothing := func(*kind.State) {}
	old := func(s *kind.State) { s.Nodes[0].Version = "0.2.0" }
	silent := func(s *kind.State) { s.Nodes, s.Units = s.Nodes[:1], nil }
	pending := func(a api.Assignment) func(*kind.State) {
		return func(s *kind.State) { s.Pending = func() []api.Assignment { return []api.Assignment{a} } }
	}
	for name, c := range map[string]struct {
		from, want api.Transport
		change     func(*kind.State)
	}{
		"a new stack":                {plain, done, func(s *kind.State) { s.Nodes, s.Assignments = nil, nil }},
		"an old node":                {plain, plain, old},
		"a silent node may be old":   {plain, plain, silent},
		"all nodes are new":          {plain, clients, nothing},
		"a proxy lacks its files":    {clients, clients, pending(proxy)},
		"a proxy's node is silent":   {clients, clients, silent},
		"another service is pending": {clients, servers, pending(api.Assignment{Service: "web"})},
		"the servers have switched":  {servers, done, nothing},
		"a node claims to be old":    {done, done, old},
		"a proxy has not reloaded":   {clients, clients, func(s *kind.State) { s.Assignments[0].Hash = "newer" }},
		"an old snapshot": {plain, done, func(s *kind.State) {
			s.Assignments[0].Files = []api.File{{Content: api.Authorities}}
		}},
	} {
		s := kind.State{
			Nodes:       kind.Nodes{{Identity: nodes[0], Version: "0.3.0"}, {Identity: nodes[1], Version: "0.20.0"}},
			Assignments: []api.Assignment{proxy},
			Units:       kind.Units{"worker-1": {"proxy": {Active: "active", Sub: "running", Hash: "new"}}},
			Target:      func() api.Deployment { return api.Deployment{Nodes: nodes} },
			Pending:     func() []api.Assignment { return nil },
		}
		c.change(&s)
		if got := next(c.from, s); got != c.want {
			t.Errorf("%s: the step is %q, want %q", name, got, c.want)
		}
	}
}

func TestUpWaitsUnlessAServerLacksSomething(t *testing.T) {
	t.Parallel()
	for replica, waits := range map[string]bool{api.CopyReplica: true, api.CopySyncing: false, api.CopyDown: false} {
		server := api.PostgresServer{Copies: []api.PostgresCopy{{State: api.CopyPrimary}, {State: replica}}}
		server.Replicas = 1
		st := status(kind.View{Deployment: api.Deployment{Transport: api.TransportServers, Postgres: []api.PostgresServer{server}}})
		if len(st.Problems)+len(st.Warnings) != 1 || (len(st.Problems) == 1) != waits {
			t.Errorf("beside a member that is %s: got %+v, want a problem: %v, or else a warning", replica, st, waits)
		}
	}
}
