package e2e

import (
	"bufio"
	"context"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"devctl/api"
)

// replaceAll replaces all machines and their disks one by one while clients use the stack.
func replaceAll(t *testing.T, s *stack) {
	s.allowKey(t, "one")
	s.roll(t, "main-1", "main-2", "main-3")
	readBack(t, s.client(t), "before")
	writeAndReadBack(t, s.client(t), "after")

	s.allowKey(t, "two")
	s.rollWithObstacle(t, "data-2", "data-3")
	s.healthy(t, 8)
	readBack(t, s.client(t), "before")
}

// rollWithObstacle checks that a roll stops at a node that does not come back, and that another up continues with the next node.
func (s *stack) rollWithObstacle(t *testing.T, broken, next string) {
	t.Helper()
	waiting := s.machines(t, next)
	// Another container takes the node's name, so Docker cannot create its new machine.
	name := "devctl-" + s.name + "-" + broken
	image := docker(t, "inspect", "--format", "{{.Image}}", name)
	docker(t, "rename", name, name+"-old")
	obstacle := docker(t, "create", "--name", name, image)
	t.Cleanup(func() { remove(t, obstacle) })
	p := s.start(t, "up", "--yes")
	p.end(1, "up failed", "create node "+broken, "next: ")
	remove(t, obstacle)
	note(t, "up printed:\n%s", &p.said)
	if now := s.machines(t, next); len(now) != 1 || !slices.Equal(now, waiting) {
		t.Errorf("%s is %v, was %v", next, now, waiting)
	}
	readBack(t, s.client(t), "before")

	s.must(t, "up", "--yes")
	if slices.Equal(s.machines(t, next), waiting) {
		t.Errorf("the next up did not continue with %s", next)
	}
}

// roll runs an up that replaces all nodes, while clients use the stack. The main nodes must go in the given order.
func (s *stack) roll(t *testing.T, mains ...string) {
	t.Helper()
	before := s.healthy(t, 8)
	l := &ledger{c: s.client(t), prefix: "roll-"}
	confirmed := startTraffic(t, "a writer that waits for replicas", l.set)
	clients := []*traffic{startTraffic(t, "newcomers", arriving(s.outputs(t)))}
	for i, shard := range before.Redis.Shards { // one client per shard, or an unreachable shard could go unnoticed
		c := s.client(t)
		prefix := shardKey(t, c, "rolled", shard.Primary.Address)
		clients = append(clients, startTraffic(t, fmt.Sprint("who writes and reads in shard ", i+1), settingAndGetting(c, prefix)))
	}
	elections, health := s.watchElections(t), s.watchHealth(t)

	up := s.must(t, "up", "--yes")
	note(t, "up printed:\n%s%s", up.stdout, up.stderr)

	after := s.healthy(t, len(before.Nodes))
	for _, was := range before.Nodes {
		if is := node(t, after, was.Name); is.ID == was.ID {
			t.Errorf("%s was not replaced", was.Name)
		}
	}
	for _, c := range clients {
		c.stop(t)
	}
	confirmed.end()
	l.check(t)
	elections.check(t)
	health.check(t, mains)
}

// allowKey replaces the SSH key in the spec, which changes the configuration of every machine.
func (s *stack) allowKey(t *testing.T, comment string) {
	t.Helper()
	spec, _, _ := strings.Cut(s.read(t, s.specFile()), "  devctl:sshKeys:\n")
	s.write(t, s.specFile(), spec+"  devctl:sshKeys:\n"+
		"    - ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIEdMSLPTUMkVJ1lnCNwJ5eMAJQ7dYqR7/wL0kJ2FZKqv "+comment+"\n")
}

// machines lists the running containers of a node.
func (s *stack) machines(t *testing.T, name string) []string {
	t.Helper()
	return strings.Fields(docker(t, "ps", "--quiet", "--no-trunc", "--filter", "label=devctl.stack="+s.name, "--filter", "label=devctl.node="+name))
}

// arriving returns an operation of new clients. Each one opens a new connection through the virtual IP and does not
// retry.
func arriving(o outputs) func(context.Context, int) error {
	return func(ctx context.Context, _ int) error {
		c := redis.NewClient(&redis.Options{
			Addr: fmt.Sprintf("%s:%d", o.Redis.Address, o.Redis.Port), Username: o.Redis.Username, Password: o.Redis.Password,
			MaxRetries: -1, DialTimeout: 500 * time.Millisecond, DialerRetries: 1, ReadTimeout: 500 * time.Millisecond,
		})
		defer c.Close()
		time.Sleep(50 * time.Millisecond) // limit the rate, because these clients are not a load test
		return c.Ping(ctx).Err()
	}
}

// elections are the failovers that the Redis members of a stack have logged.
type elections struct {
	mu                 sync.Mutex
	ordered, unordered []string
	since              time.Time
}

var redisUnit = regexp.MustCompile(`redis-\d+`)

// watchElections reads the logs of all data nodes until the test ends, including new nodes.
func (s *stack) watchElections(t *testing.T) *elections {
	t.Helper()
	e := &elections{since: time.Now()}
	ctx, cancel := context.WithCancel(context.Background())
	var reading sync.WaitGroup
	t.Cleanup(func() { cancel(); reading.Wait() })
	reading.Go(func() {
		tick := time.NewTicker(time.Second) // a log is read from its start
		defer tick.Stop()
		read := map[string]bool{}
		for ctx.Err() == nil {
			out, _ := exec.CommandContext(ctx, "docker", "ps", "--quiet", "--filter", "label=devctl.stack="+s.name, "--filter", "label=devctl.role=data").Output()
			for id := range strings.FieldsSeq(string(out)) {
				if !read[id] {
					read[id] = true
					reading.Go(func() { e.read(ctx, id) })
				}
			}
			select {
			case <-tick.C:
			case <-ctx.Done():
			}
		}
	})
	return e
}

// read follows the log of one node. A member logs a request before a planned failover.
func (e *elections) read(ctx context.Context, id string) {
	for found := false; !found && ctx.Err() == nil; { // a booting machine has no log yet
		cmd := exec.CommandContext(ctx, "docker", "exec", id, "sh", "-c", // journalctl does not notice when a booting machine moves its log to the disk
			"until [ -e /run/systemd/journal/flushed ]; do sleep 0.1; done; exec journalctl --follow --no-tail --output=short-iso-precise"+
				fmt.Sprint(" --since=@", e.since.Unix()))
		log, err := cmd.StdoutPipe()
		if err != nil || cmd.Start() != nil {
			return
		}
		told := map[string]bool{} // by unit
		for lines := bufio.NewScanner(log); lines.Scan(); found = true {
			line := lines.Text()
			unit := redisUnit.FindString(line)
			switch {
			case strings.Contains(line, "Manual failover user request accepted"):
				told[unit] = true
			case strings.Contains(line, "Failover election won"):
				e.mu.Lock()
				if told[unit] {
					e.ordered = append(e.ordered, line)
				} else {
					e.unordered = append(e.unordered, line)
				}
				e.mu.Unlock()
				told[unit] = false
			}
		}
		_ = cmd.Wait() // it exits with the machine
		if exec.CommandContext(ctx, "docker", "inspect", id).Run() != nil {
			return
		}
	}
}

// check checks that every primary was handed over before its node was replaced.
func (e *elections) check(t *testing.T) {
	t.Helper()
	e.mu.Lock()
	defer e.mu.Unlock()
	note(t, "%d primaries were handed over, %d were missed first", len(e.ordered), len(e.unordered))
	if len(e.unordered) > 0 || len(e.ordered) < 3 { // each data node has a primary when its turn comes
		t.Errorf("handed over:\n%s\nmissed first:\n%s", strings.Join(e.ordered, "\n"), strings.Join(e.unordered, "\n"))
	}
}

// health is the status of a stack over time.
type health struct {
	mu   sync.Mutex
	seen []api.Status
}

// watchHealth asks the controllers directly, as an admin, until the test ends.
func (s *stack) watchHealth(t *testing.T) *health {
	t.Helper()
	c, err := s.dial()
	if err != nil {
		t.Fatal(err)
	}
	h := &health{}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan struct{})
	t.Cleanup(func() { cancel(); <-ended; c.Close() })
	go func() {
		defer close(ended)
		tick := time.NewTicker(100 * time.Millisecond)
		defer tick.Stop()
		for ctx.Err() == nil {
			if st, err := c.Status(ctx); err == nil {
				h.mu.Lock()
				h.seen = append(h.seen, st)
				h.mu.Unlock()
			}
			select {
			case <-tick.C:
			case <-ctx.Done():
			}
		}
	}()
	return h
}

// check checks that the stack was healthy between any two replacements in the same role.
func (h *health) check(t *testing.T, mains []string) {
	t.Helper()
	h.mu.Lock()
	defer h.mu.Unlock()
	machines, whole := map[string]string{}, map[api.Role]bool{}
	var order []string
	var last string // what was wrong
	for _, st := range h.seen {
		healthy := st.Healthy && len(st.Nodes) == 8 && st.Etcd.Healthy == 3 && st.Redis.State == "ok" && st.Redis.SlotsAssigned == 16384 &&
			st.Redis.Primaries == 3 && st.Redis.Replicas == 3 && st.Endpoint.Holder != ""
		for _, n := range st.Nodes {
			if was, known := machines[n.Name]; known && was != n.ID {
				if !whole[n.Role] {
					t.Errorf("%s was replaced and the stack not healthy since the %s node before: %s", n.Name, n.Role, last)
				}
				order, whole[n.Role] = append(order, n.Name), false
			}
			machines[n.Name] = n.ID
		}
		if !healthy && len(st.Nodes) == 8 {
			last = fmt.Sprintf("healthy %v, problems %q, etcd %+v, endpoint %+v, Redis %s with %d primaries and %d replicas", st.Healthy, st.Problems,
				st.Etcd, st.Endpoint, st.Redis.State, st.Redis.Primaries, st.Redis.Replicas)
		}
		if healthy {
			for _, role := range api.Roles() {
				whole[role] = true
			}
		}
	}
	note(t, "%d looks, order of the roll: %s", len(h.seen), strings.Join(order, ", "))
	slices.SortStableFunc(order, func(a, b string) int { return strings.Compare(a[:1], b[:1]) }) // the order of roles does not matter
	if !slices.Equal(order, slices.Concat([]string{"data-1", "data-2", "data-3"}, mains, []string{"worker-1", "worker-2"})) {
		t.Errorf("the roll went %v", order)
	}
}
