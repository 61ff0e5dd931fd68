package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/logging"

	"devctl/api"
)

const (
	healTime = 2 * time.Minute // time limit for healing

	lookPause = 200 * time.Millisecond // between two checks of the status, or of the primaries
	askPause  = 10 * time.Millisecond  // between two requests of a client

	maxMove   = 1 * time.Second // for the virtual IP to move
	maxResume = 5 * time.Second // for writes to a shard that lost its primary
)

// fault is something that happens to nodes.
type fault struct {
	name  string
	nodes func(st api.Status, run int) []string
	cmd   []string // docker command
	bound time.Duration
}

var (
	killed  = []string{"kill"}
	removed = []string{"rm", "--force", "--volumes"} // with their disks
	faults  = []fault{
		{"the holder of the virtual IP is killed", holder, killed, maxMove},
		{"a worker is removed", otherWorker, removed, 0},
		{"the node of a primary is killed", primary, killed, maxResume},
		{"the node of a primary is removed", primary, removed, maxResume},
		{"the leader of etcd is killed", etcdLeader, killed, 0},
		{"the leader of etcd is removed", etcdLeader, removed, 0},
		{"a whole zone is killed", zone, killed, 0},
	}
)

func holder(st api.Status, _ int) []string { return []string{st.Endpoint.Holder} }

func otherWorker(st api.Status, _ int) []string {
	if st.Endpoint.Holder == "worker-1" {
		return []string{"worker-2"}
	}
	return []string{"worker-1"}
}

func primary(st api.Status, run int) []string {
	return []string{st.Redis.Shards[run%len(st.Redis.Shards)].Primary.Node}
}

func etcdLeader(st api.Status, _ int) []string { return []string{st.Etcd.Leader} }

// zone returns the nodes in the zone of the virtual IP's holder. No data has all its copies in that zone, and all data
// has one there.
func zone(st api.Status, _ int) []string {
	i := slices.IndexFunc(st.Nodes, func(n api.NodeStatus) bool { return n.Name == st.Endpoint.Holder })
	var all []string
	for _, n := range st.Nodes {
		if n.Zone == st.Nodes[i].Zone {
			all = append(all, n.Name)
		}
	}
	return all
}

// heal measures how long clients notice a fault, and how long the stack takes to heal.
func (b *bench) heal() (section, error) {
	s := section{
		title: "Time to heal",
		text: fmt.Sprintf("*Served again* is the longest time that one of four clients got no answer. Three of them each write to one shard and only know the\n"+
			"virtual IP. The fourth opens a new connection to the virtual IP for each request. Each client sends a request every %s.\n"+
			"The writers ask for the primaries after %s, because go-redis would otherwise wait for the lost node.\n"+
			"\n"+
			"*Healthy* is the time from the fault until `devctl status` reports a healthy stack with all nodes. The table shows the median and\n"+
			"the worst of %d runs. Bounds are for the worst.", askPause, lookPause, runs),
		head: []string{"fault", "served again: median", "worst", "bound", "", "healthy: median", "worst"},
	}
	if err := b.stand(); err != nil {
		return s, err
	}
	a, err := b.access()
	if err != nil {
		return s, err
	}
	asking, stop := context.WithCancel(b.ctx)
	clients := startClients(asking, a)
	defer clients.wait.Wait()
	defer stop()
	for _, f := range faults {
		var served, healthy []time.Duration
		for run := range runs {
			felt, healed, err := b.suffer(f, run, clients)
			if err != nil {
				return s, fmt.Errorf("%s: %w", f.name, err)
			}
			served, healthy = append(served, felt), append(healthy, healed)
			progress("%s: clients served again after %s, healthy after %s", f.name, seconds(felt), seconds(healed))
		}
		row := []string{f.name, seconds(median(served)), seconds(slices.Max(served))}
		bound := unbounded()
		if f.bound > 0 {
			bound = bounded("at most "+f.bound.String(), slices.Max(served) <= f.bound)
		}
		s.rows = append(s.rows, append(append(row, bound...), seconds(median(healthy)), seconds(slices.Max(healthy))))
	}
	return s, nil
}

// suffer injects a fault. It returns the longest time that a client had no answer, and the time until the stack was
// healthy.
func (b *bench) suffer(f fault, run int, clients *clients) (felt, healed time.Duration, err error) {
	st, err := b.status()
	if err != nil {
		return 0, 0, err
	}
	nodes := f.nodes(st, run)
	args := slices.Clone(f.cmd)
	for _, n := range st.Nodes {
		if slices.Contains(nodes, n.Name) {
			args = append(args, n.ID)
		}
	}
	clients.reset()
	begun := time.Now()
	if _, err := b.command("docker", args...); err != nil {
		return 0, 0, err
	}
	injected := time.Now()
	for {
		// Ignore the error for now: the controller that was asked may be the one that is gone.
		st, err := b.status()
		if healed == 0 && err == nil && healthyWith(st, nodes, injected) {
			healed = time.Since(begun)
		}
		switch {
		case healed > 0 && clients.servedSince(begun.Add(healed)):
			return clients.longest(), healed, nil
		case b.ctx.Err() != nil:
			return 0, 0, b.ctx.Err()
		case time.Since(begun) > healTime:
			if err == nil {
				err = errors.New(strings.Join(st.Problems, "; "))
			}
			return 0, 0, fmt.Errorf("not healed after %s: %w", healTime, err)
		}
		time.Sleep(lookPause)
	}
}

// healthyWith reports whether the stack is healthy, and whether the nodes have sent heartbeats after the moment.
func healthyWith(st api.Status, nodes []string, moment time.Time) bool {
	heard := 0
	for _, n := range st.Nodes {
		if slices.Contains(nodes, n.Name) && n.LastHeartbeat.After(moment) && n.State == "ready" {
			heard++
		}
	}
	return heard == len(nodes) && st.Healthy && st.Settled && len(st.Nodes) == shipped.nodes()
}

// clients send requests all the time.
type clients struct {
	wait sync.WaitGroup // for all of them to end

	mu     sync.Mutex
	served map[string]time.Time // by client: its last answer
	gap    time.Duration        // the longest time between two answers
}

// startClients starts the clients, which stop when ctx ends.
func startClients(ctx context.Context, a access) *clients {
	logging.Disable() // connection errors are what is measured, so do not log them
	c := &clients{served: map[string]time.Time{}}
	cluster := redis.NewClusterClient(&redis.ClusterOptions{
		Addrs: []string{a.endpoint()}, Username: a.Username, Password: a.Password,
		DialTimeout: 300 * time.Millisecond, DialerRetries: 1, ReadTimeout: 500 * time.Millisecond,
		ClusterStateReloadInterval: lookPause,
	})
	context.AfterFunc(ctx, func() { _ = cluster.Close() })
	for _, key := range thirds {
		c.start(ctx, key, func() error { return cluster.Set(ctx, key, "asked", 0).Err() })
	}
	c.start(ctx, "through the address", func() error {
		plain := redis.NewClient(&redis.Options{
			Addr: a.endpoint(), Username: a.Username, Password: a.Password, MaxRetries: -1,
			DialTimeout: 300 * time.Millisecond, DialerRetries: 1, ReadTimeout: 500 * time.Millisecond,
		})
		defer plain.Close()
		return plain.Ping(ctx).Err()
	})
	return c
}

func (c *clients) start(ctx context.Context, name string, ask func() error) {
	c.answered(name)
	c.wait.Go(func() {
		for tick := time.NewTicker(askPause); ctx.Err() == nil; <-tick.C {
			if ask() == nil {
				c.answered(name)
			}
		}
	})
}

func (c *clients) answered(name string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if since, asked := c.served[name]; asked {
		c.gap = max(c.gap, time.Since(since))
	}
	c.served[name] = time.Now()
}

// reset starts the measurement again.
func (c *clients) reset() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.gap = 0
	for name := range c.served {
		c.served[name] = time.Now()
	}
}

// servedSince reports whether every client has had an answer after the moment.
func (c *clients) servedSince(moment time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, at := range c.served {
		if at.Before(moment) {
			return false
		}
	}
	return true
}

// longest returns the longest time since reset between two answers to one client.
func (c *clients) longest() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.gap
}
