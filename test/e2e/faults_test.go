package e2e

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/redis/go-redis/v9"

	"devctl/api"
	"devctl/test/poll"
)

// TestFaults injects one fault after the other into a stack. The stack must heal without devctl, and everything else
// must stay the same.
func TestFaults(t *testing.T) {
	t.Parallel()
	injectFaults(t, newStack(t, "e2efault", "198.18.80.0/24"))
}

func injectFaults(t *testing.T, s *stack) {
	s.must(t, "up", "--yes")
	writeAndReadBack(t, s.client(t), "before")
	s.step(t, "a unit cannot start", breakUnits)
	s.step(t, "all main nodes are lost", restoreMains)
	leader := func(st api.Status) string { return st.Etcd.Leader }
	for _, fault := range []struct {
		name   string
		inject func(t *testing.T, s *stack, before api.Status) (replaced string)
		short  string // if set, only `make soak` causes the fault, and this is its short form
	}{
		{"HAProxy hangs on the holder of the virtual IP", hangBalancer, ""},
		{"HAProxy misses a reload", missReload, ""},
		{"an agent hangs", hangAgent, "internal/etcd/discovery: TestAliveWithoutEtcd"},
		{"the holder of the virtual IP is killed", killHolder, "a zone is killed"},
		{"the other worker is removed", removing(otherWorker), "TestServices"},
		{"the leader of etcd is killed", killing(leader), "the leader of etcd is removed"},
		{"the leader of etcd is removed", removing(leader), ""},
		{"etcd loses its quorum", loseQuorum, ""},
		{"there is no control plane", loseControlPlane, "etcd loses its quorum"},
		{"a primary restarts while etcd has no quorum", restartPrimary, ""},
		{"the controllers hang during a failover", hangControllers, "internal/redis/cluster: TestPausedInAFailover"},
		{"the holder of the virtual IP is paused", pauseHolder, ""},
		{"the node of a primary is paused", pausePrimary, ""},
		{"a zone is killed", killZone, ""},
		{"everything is stopped and started", restartEverything, "TestDockerRestarted"},
	} {
		if fault.short != "" && !soaking() {
			continue
		}
		s.step(t, fault.name, func(t *testing.T, s *stack) {
			before := s.healthy(t, 8)
			s.whole(t, before, fault.inject(t, s, before))
			readBack(t, s.client(t), "before")
		})
	}
	s.repeat(t, "several faults at once", "internal/redis/cluster has TestVoterRestartsBesideReplacement", soakCluster)
	readBack(t, s.client(t), "before")
	s.unchanged(t)
}

// otherWorker returns the worker that does not hold the virtual IP.
func otherWorker(st api.Status) string {
	if st.Endpoint.Holder == "worker-1" {
		return "worker-2"
	}
	return "worker-1"
}

// killing returns a fault that kills a node. The node must start again.
func killing(which func(api.Status) string) func(*testing.T, *stack, api.Status) string {
	return func(t *testing.T, s *stack, before api.Status) string {
		docker(t, "kill", node(t, before, which(before)).ID)
		s.healthy(t, 8, time.Now())
		return ""
	}
}

// removing returns a fault that removes a node and its disks. A new machine must replace it.
func removing(which func(api.Status) string) func(*testing.T, *stack, api.Status) string {
	return func(t *testing.T, s *stack, before api.Status) string {
		remove(t, node(t, before, which(before)).ID)
		s.healthy(t, 8, time.Now())
		return which(before)
	}
}

// hangControllers kills the node of a primary and then pauses the controllers. They continue after a replica has taken
// over, so the leader's old plan is outdated.
func hangControllers(t *testing.T, s *stack, before api.Status) string {
	signal := func(name string) {
		for _, n := range before.Nodes {
			if n.Role == api.RoleMain {
				docker(t, "exec", n.ID, "systemctl", "kill", "--signal="+name, "devctl-controller")
			}
		}
	}
	docker(t, "kill", node(t, before, before.Redis.Shards[0].Primary.Node).ID)
	signal("STOP")
	s.writable(t, "a replica takes over without controllers")
	time.Sleep(15 * time.Second) // the fault: a lease lasts 10 s
	signal("CONT")
	s.healthy(t, 8, time.Now())
	return ""
}

// hangBalancer pauses the HAProxy processes. They still accept connections, but do not respond.
func hangBalancer(t *testing.T, s *stack, before api.Status) string {
	k := startTraffic(t, "a client of the endpoint", knocking(before.Endpoint))
	holder := node(t, before, before.Endpoint.Holder)
	signal := func(name string) { docker(t, "exec", holder.ID, "pkill", "-"+name, "-x", "haproxy") }
	signal("STOP")
	k.more(t, 20)
	k.stop(t)
	poll.Until(t, "the other worker alone has the virtual IP", func() error {
		if names := holders(before); len(names) != 1 || names[0] == holder.Name {
			return fmt.Errorf("it is on %v, HAProxy hangs on %s", names, holder.Name)
		}
		return nil
	})
	signal("CONT")
	s.healthy(t, 8, time.Now())
	return ""
}

// hangAgent pauses an agent for good. systemd must replace it.
func hangAgent(t *testing.T, s *stack, before api.Status) string {
	s.hang(t, hung{before.Endpoint.Holder, "^/usr/local/bin/devctld agent", "devctl-agent"})
	return ""
}

// hung are processes of a node that hang. Both patterns are regular expressions.
type hung struct{ node, commands, units string }

// hang pauses processes, and waits until their units have restarted. No other unit may restart.
func (s *stack) hang(t *testing.T, all ...hung) {
	st, before := s.healthy(t, 8), s.started(t)
	for _, h := range all {
		docker(t, "exec", node(t, st, h.node).ID, "pkill", "-STOP", "-f", h.commands)
	}
	for _, h := range all {
		poll.Until(t, "the paused processes of "+h.node+" have ended", func() error {
			if paused := docker(t, "exec", node(t, st, h.node).ID, "sh", "-c", "pgrep -a -r T || true"); paused != "" {
				return errors.New(paused)
			}
			return nil
		})
	}
	s.healthy(t, 8, time.Now())
	after := s.started(t)
	for key := range before {
		want := slices.ContainsFunc(all, func(h hung) bool { return regexp.MustCompile(h.node + " .*(" + h.units + ")").MatchString(key) })
		if restarted := after[key] != before[key]; restarted != want {
			t.Errorf("%s has restarted: %v, want %v", key, restarted, want)
		}
	}
}

// missReload changes HAProxy's file without a reload, and changes it back. The status shows which file HAProxy has loaded.
func missReload(t *testing.T, s *stack, before api.Status) string {
	worker := node(t, before, otherWorker(before))
	edit := func(script string) {
		docker(t, "exec", worker.ID, "sed", "-i", script, api.ServicesDir+"/haproxy.service/haproxy.cfg")
	}
	edit("s/ description / description other/")
	poll.Until(t, "HAProxy has loaded the other file", func() error {
		if problems := s.status(t).Problems; !slices.Contains(problems, "HAProxy on "+worker.Name+" has not loaded its new configuration yet") {
			return fmt.Errorf("the problems are %q", problems)
		}
		return nil
	})
	edit("s/ description other/ description /")
	return ""
}

func killHolder(t *testing.T, s *stack, before api.Status) string {
	k := startTraffic(t, "a client of the endpoint", knocking(before.Endpoint))
	holder := node(t, before, before.Endpoint.Holder)
	docker(t, "kill", holder.ID)
	injected := time.Now()
	k.more(t, 20)
	k.stop(t)
	s.healthy(t, 8, injected)
	return ""
}

// loseQuorum pauses two of three mains for longer than any lease lasts. Nothing may change without a quorum.
func loseQuorum(t *testing.T, s *stack, before api.Status) string {
	started := s.startedOn(t, api.RoleWorker, api.RoleData)
	w := startTraffic(t, "a client", settingAndGetting(s.strict(t), "quorum-"))
	newcomers := startTraffic(t, "new clients", s.arriving(t))
	leader := before.Etcd.Leader
	paused := []string{node(t, before, leader).ID, node(t, before, map[string]string{"main-1": "main-2", "main-2": "main-3", "main-3": "main-1"}[leader]).ID}
	pause(t, paused...)
	time.Sleep(15 * time.Second) // the fault: a lease lasts 10 s
	poll.Until(t, "one worker has the virtual IP without a quorum", func() error {
		if names := holders(before); len(names) != 1 {
			return fmt.Errorf("it is on %v", names)
		}
		return nil
	})
	if r := s.run(t, "status"); r.code != 1 || !strings.Contains(r.stderr, "next: ") {
		t.Errorf("status without a quorum: exit %d\n%s%s", r.code, r.stdout, r.stderr)
	}
	docker(t, append([]string{"unpause"}, paused...)...)
	s.asItWas(t, before, started)
	w.faultless(t)
	newcomers.faultless(t)
	return ""
}

// asItWas waits until a stack is healthy after its control plane was down. It checks that the status is the same as
// before, and that no process on other nodes was restarted.
func (s *stack) asItWas(t *testing.T, before api.Status, started map[string]string) {
	t.Helper()
	s.healthy(t, 8, time.Now())
	s.sameStatus(t, before)
	if diff := cmp.Diff(started, s.startedOn(t, api.RoleWorker, api.RoleData)); diff != "" {
		t.Errorf("something was restarted (-before +after):\n%s", diff)
	}
}

// pauseHolder pauses the holder of the virtual IP for longer than its lease lasts. When the worker returns, it still
// believes that it is the holder.
func pauseHolder(t *testing.T, s *stack, before api.Status) string {
	k := startTraffic(t, "a client of the endpoint", knocking(before.Endpoint))
	holder := node(t, before, before.Endpoint.Holder)
	pause(t, holder.ID)
	k.more(t, 20)
	k.stop(t)
	s.silent(t, before, holder.Name)
	docker(t, "unpause", holder.ID)
	s.healthy(t, 8, time.Now())
	return ""
}

// pausePrimary pauses the node of a primary until a replica has taken over, and then lets the node return.
func pausePrimary(t *testing.T, s *stack, before api.Status) string {
	primary := before.Redis.Shards[0].Primary
	paused := node(t, before, primary.Node)
	c := s.client(t)
	key := shardKey(t, c, "own", primary.Address)
	set(t, c, key, "old")
	pause(t, paused.ID)
	injected := time.Now()
	s.writable(t, "all shards take writes again")
	note(t, "all shards took writes %v after the pause", time.Since(injected).Round(100*time.Millisecond))
	c = s.client(t)
	set(t, c, key, "new")
	writeAndReadBack(t, c, "meanwhile")
	s.silent(t, before, paused.Name)

	old := redis.NewClient(&redis.Options{Addr: primary.Address, Username: c.Options().Username, Password: c.Options().Password, ReadTimeout: time.Second})
	t.Cleanup(func() { old.Close() })
	var lastOld atomic.Int64 // when it last returned "old", instead of "new" or a redirect
	reader := startTraffic(t, "a client of the old primary", func(ctx context.Context, _ int) error {
		if got, err := old.Get(ctx, key).Result(); err == nil && got != "new" {
			lastOld.Store(time.Now().UnixNano())
		}
		return nil
	})
	docker(t, "unpause", paused.ID)
	returned := time.Now()
	s.healthy(t, 8, returned)
	whole := time.Now()
	reader.more(t, 20)
	if last := time.Unix(0, lastOld.Load()); last.After(whole) {
		t.Errorf("the old primary says what it was before, though all is well since %v", last.Sub(whole))
	} else if last.After(returned) {
		note(t, "the old primary said what it was before until %v after it returned", last.Sub(returned))
	}
	readBack(t, c, "meanwhile")
	return ""
}

// killZone kills all nodes in the zone of the virtual IP's holder. It stops the supervisor first, so that no node
// restarts too early.
func killZone(t *testing.T, s *stack, before api.Status) string {
	supervisor := "devctl-" + s.name + "-supervisor"
	docker(t, "stop", supervisor)
	k := startTraffic(t, "a client of the endpoint", knocking(before.Endpoint))
	zone := node(t, before, before.Endpoint.Holder).Zone
	kill := []string{"kill"}
	for _, n := range before.Nodes {
		if n.Zone == zone {
			kill = append(kill, n.ID)
		}
	}
	docker(t, kill...)
	injected := time.Now()
	k.more(t, 20)
	k.stop(t)
	s.writable(t, "the other zones serve")
	note(t, "all shards took writes %v after zone %s was killed", time.Since(injected).Round(100*time.Millisecond), zone)
	writeAndReadBack(t, s.client(t), "zone")
	s.silent(t, before, before.Endpoint.Holder)

	docker(t, "start", supervisor)
	s.healthy(t, 8, time.Now())
	readBack(t, s.client(t), "zone")
	return ""
}

func restartEverything(t *testing.T, s *stack, _ api.Status) string {
	all := strings.Fields(docker(t, "ps", "--quiet", "--filter", "label=devctl.stack="+s.name))
	if len(all) != 10 {
		t.Errorf("%d containers, want 8 nodes, a supervisor and a backup store", len(all))
	}
	docker(t, append([]string{"stop", "-t", "20"}, all...)...)
	docker(t, append([]string{"start"}, all...)...) // one after the other
	s.healthy(t, 8, time.Now())
	return ""
}

// silent waits until the status no longer lists a node that does not respond. The node's units must not move to other
// nodes.
func (s *stack) silent(t *testing.T, before api.Status, name string) {
	t.Helper()
	st := s.waitStatus(t, name+" is missed", func(st api.Status) error {
		if st.Healthy || slices.ContainsFunc(st.Nodes, func(n api.NodeStatus) bool { return n.Name == name }) {
			return fmt.Errorf("healthy %v, problems %q", st.Healthy, st.Problems)
		}
		return nil
	})
	want := unitsOf(before)
	maps.DeleteFunc(want, func(node string, _ []string) bool {
		return !slices.ContainsFunc(st.Nodes, func(n api.NodeStatus) bool { return n.Name == node })
	})
	if diff := cmp.Diff(want, unitsOf(st)); diff != "" {
		t.Errorf("without %s others run something else (-before +now):\n%s", name, diff)
	}
}

// unitsOf returns the names of the units on every node.
func unitsOf(st api.Status) map[string][]string {
	all := map[string][]string{}
	for _, n := range st.Nodes {
		for _, u := range n.Units {
			all[n.Name] = append(all[n.Name], u.Name)
		}
	}
	return all
}

// writable waits until a client that knows only the endpoint can write to every shard.
func (s *stack) writable(t *testing.T, what string) {
	t.Helper()
	c := s.client(t)
	poll.Until(t, what, func() error {
		for i := range keys {
			if err := c.Set(t.Context(), fmt.Sprintf("writable-%d", i), i, 0).Err(); err != nil {
				c.ReloadState(t.Context()) // by itself it only reloads once a minute
				return err
			}
		}
		return nil
	})
}

// whole checks that the stack is healthy and has the same machines and units as before. Only the node named replaced
// must be a new machine. One worker must hold the virtual IP, and all Redis members must agree on the cluster.
func (s *stack) whole(t *testing.T, before api.Status, replaced string) {
	t.Helper()
	after := s.healthy(t, len(before.Nodes))
	for _, was := range before.Nodes {
		is := node(t, after, was.Name)
		if is.Zone != was.Zone || is.Address != was.Address || (is.ID == was.ID) == (was.Name == replaced) {
			t.Errorf("%s is machine %s in zone %s at %s, was %s in %s at %s", was.Name, is.ID, is.Zone, is.Address, was.ID, was.Zone, was.Address)
		}
		if n := len(s.machines(t, was.Name)); n != 1 {
			t.Errorf("there are %d containers of %s, want one", n, was.Name)
		}
	}
	if diff := cmp.Diff(unitsOf(before), unitsOf(after)); diff != "" {
		t.Errorf("something is assigned elsewhere (-before +after):\n%s", diff)
	}
	s.oneHolder(t)
	c := s.client(t)
	poll.Until(t, "all of Redis agree", func() error { return oneView(t, c, after) })
}

// flags returns the flags in a line of CLUSTER NODES without "myself" and "nofailover". These depend on which member
// answers and on what its node currently allows.
func flags(text string) string {
	return strings.TrimPrefix(strings.TrimSuffix(text, ",nofailover"), "myself,")
}

// oneView returns an error unless all Redis members agree on the role, primary, config epoch and slots of each member.
// Then no two members can own the same slots.
func oneView(t *testing.T, c *redis.ClusterClient, st api.Status) error {
	t.Helper()
	var first []string
	for _, shard := range st.Redis.Shards {
		for _, m := range append(slices.Clone(shard.Replicas), shard.Primary) {
			var view []string
			for line := range strings.Lines(clusterNodes(t, c, m.Address)) {
				f := strings.Fields(line) // ID, address, flags, primary, ping, pong, config epoch, link, slots
				f[2], f[4], f[5], f[7] = flags(f[2]), "", "", ""
				view = append(view, strings.Join(f, " "))
			}
			slices.Sort(view)
			if first == nil {
				first = view
			}
			if diff := cmp.Diff(first, view); diff != "" {
				return fmt.Errorf("%s has another view than %s:\n%s", m.Address, st.Redis.Shards[0].Replicas[0].Address, diff)
			}
		}
	}
	if n := strings.Count(strings.Join(first, "\n"), " master "); n != len(st.Redis.Shards) {
		return fmt.Errorf("there are %d primaries, want %d:\n%s", n, len(st.Redis.Shards), strings.Join(first, "\n"))
	}
	return nil
}
