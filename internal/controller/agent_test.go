package controller

import (
	"context"
	"encoding/json"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/etcd/discovery"
	"devctl/internal/pki"
	"devctl/units"
)

// testAgent acts as the agent of a node. It sends heartbeats and "runs" at once what is assigned. Everything goes
// through etcd, with the node's own certificate.
type testAgent struct {
	id   api.Identity
	mu   sync.Mutex
	runs map[string]api.UnitStatus
	stop func()
	wake chan struct{}
	// broken units fail when they are started.
	broken map[string]string
	// erring is an image whose instances answer with status 500.
	erring string
	// looping is a version of a unit in a crash loop.
	looping api.UnitStatus
	// retired are the units that were ever assigned as retiring.
	retired []string
	// ahead is how far the node's clock is ahead.
	ahead   time.Duration
	memory  atomic.Uint64
	version string
	system  api.System
	// renew, if set, gives a real server its files.
	renew atomic.Pointer[func(api.Assignment)]
}

// startAgents lets nodes join, and starts their agents.
func startAgents(t *testing.T, c *cluster, nodes []api.Identity) map[string]*testAgent {
	t.Helper()
	agents := map[string]*testAgent{}
	for _, n := range nodes {
		if n.Role == api.RoleMain {
			agents[n.Name] = startAgent(t, c, n, c.issue(n.Name, "devctl:main"))
			continue
		}
		cert, got := c.join(n)
		if cert.Cert == "" {
			t.Fatalf("%s may not join: %d %s", n.Name, got.status, got.body)
		}
		agents[n.Name] = startAgent(t, c, n, cert)
	}
	return agents
}

func startAgent(t *testing.T, c *cluster, id api.Identity, cert pki.Pair) *testAgent {
	t.Helper()
	return startAgentOf(t, "", c, id, cert)
}

// startAgentOf starts an agent that reports a version of devctl.
func startAgentOf(t *testing.T, version string, c *cluster, id api.Identity, cert pki.Pair) *testAgent {
	t.Helper()
	a := &testAgent{id: id, runs: map[string]api.UnitStatus{}, wake: make(chan struct{}, 1), broken: map[string]string{}}
	a.version = version
	cli := c.etcd(cert)
	ctx, cancel := context.WithCancel(context.Background())
	log := slog.New(slog.NewTextHandler(testLog{t}, nil)).With("agent", id.Name)
	var group sync.WaitGroup
	group.Go(func() {
		presence := discovery.Presence{Client: cli, Keys: a.keys, Wake: a.wake, Log: log, TTL: 5 * time.Second}
		_ = presence.Run(ctx)
	})
	group.Go(func() {
		_ = discovery.Follow(ctx, cli, discovery.AssignmentsOf(id.Name), log, func(s discovery.Snapshot) {
			assigned, err := discovery.ParseAssignments(s.Values)
			if err != nil {
				t.Error(err)
				return
			}
			a.apply(assigned)
		})
	})
	a.stop = sync.OnceFunc(func() { cancel(); group.Wait() })
	t.Cleanup(a.stop)
	return a
}

func (a *testAgent) apply(assigned map[string]api.Assignment) {
	for _, as := range assigned {
		if renew := a.renew.Load(); renew != nil {
			(*renew)(as)
		}
	}

	a.mu.Lock()
	a.runs = map[string]api.UnitStatus{}
	for name, as := range assigned {
		u := api.UnitStatus{Name: name, Active: "active", Sub: "running", Hash: as.Hash}
		if units.IsHalted(as.Text) {
			u = api.UnitStatus{Name: name, Active: "inactive", Sub: "dead", Hash: as.Hash}
		}
		if message := a.broken[name]; message != "" {
			u = api.UnitStatus{Name: name, Active: "failed", Sub: "failed", Hash: as.Hash, Message: message}
		}
		if a.erring != "" && strings.Contains(as.Text, a.erring) {
			u = api.UnitStatus{Name: name, Active: "failed", Sub: api.SubAnswer, Hash: as.Hash}
		}
		if a.looping.Name == name && a.looping.Hash == as.Hash {
			u = a.looping
		}
		if as.Retires() && !slices.Contains(a.retired, name) {
			a.retired = append(a.retired, name)
		}
		a.runs[name] = u
	}
	a.mu.Unlock()
	a.beat()
}

// crash lets a unit fail now, and whenever it starts.
func (a *testAgent) crash(unit string) {
	a.mu.Lock()
	a.broken[unit] = "exit status 1"
	if u, runs := a.runs[unit]; runs {
		a.runs[unit] = api.UnitStatus{Name: unit, Active: "failed", Sub: "failed", Hash: u.Hash, Message: a.broken[unit]}
	}
	a.mu.Unlock()
	a.beat()
}

// crashInARow reports that a unit has crashed that often, if the node has it. Later versions of it work.
func (a *testAgent) crashInARow(unit string, count int) {
	a.mu.Lock()
	if u, runs := a.runs[unit]; runs && (a.looping.Hash == "" || a.looping.Hash == u.Hash) {
		a.looping = api.UnitStatus{Name: unit, Active: "activating", Sub: "retry", Hash: u.Hash, Crashes: count}
		a.runs[unit] = a.looping
	}
	a.mu.Unlock()
	a.beat()
}

// report sets the state of a server's operating system.
func (a *testAgent) report(system api.System) {
	a.mu.Lock()
	a.system = system
	a.mu.Unlock()
	a.beat()
}

func (a *testAgent) beat() {
	select {
	case a.wake <- struct{}{}:
	default:
	}
}

func (a *testAgent) keys(now time.Time) (map[string][]byte, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	r := api.NodeRecord{Identity: a.id, ID: "machine-of-" + a.id.Name, LastHeartbeat: now.Add(a.ahead), Memory: a.memory.Load(),
		Version: a.version, System: a.system, Units: []api.UnitStatus{{Name: "devctl-agent.service", Active: "active", Sub: "running"}}}
	if a.runs["haproxy.service"].Ready() {
		r.LoadBalancer = &api.LoadBalancer{Backends: 3, Up: 3}
	}
	r.HoldsEndpoint = a.runs["keepalived.service"].Ready() && (a.id.Name == "worker-1" || a.id.Name == "worker-00001")
	for _, name := range slices.Sorted(maps.Keys(a.runs)) {
		r.Units = append(r.Units, a.runs[name])
	}
	text, err := json.Marshal(r)
	return map[string][]byte{discovery.NodeKey(a.id.Name): text}, err
}
