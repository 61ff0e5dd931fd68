package cluster

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	goredis "github.com/redis/go-redis/v9"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/redis"
	"devctl/test/poll"
	"devctl/test/program"
	"devctl/test/size"
)

// testCluster has the members of a cluster and the servers that they run on.
type testCluster struct {
	t       *testing.T
	spec    api.RedisSpec
	members []Member
	servers map[string]*server // by address
	root    string
	keeper  Keeper
}

func (c *testCluster) add(node, zone, address string, shard int) Member {
	c.t.Helper()
	s := newServer(c.t, c.root, c.spec, shard, node, address)
	m := Member{Node: node, Zone: zone, Address: s.address, Shard: shard, Ready: true}
	c.members, c.servers[s.address] = append(c.members, m), s
	s.start()
	return m
}

// leads confirms that the caller may act, every time.
func leads(context.Context) error { return nil }

// reconcile does once what the nodes and the leading controller do all the time.
func (c *testCluster) reconcile() (api.RedisStatus, []string) {
	c.t.Helper()
	for i, m := range c.members {
		if instance, err := c.servers[m.Address].monitor(); err == nil {
			c.members[i].Reduced = instance.Copy == api.CopyNone
		}
	}
	status, done, err := c.keeper.Reconcile(c.t.Context(), c.spec, c.members, adminCreds, leads)
	if err != nil {
		c.t.Logf("reconcile: %v", err) // gossip is slow: the next pass continues
	}
	for _, d := range done {
		c.t.Logf("done: %s", d)
	}
	return status, done
}

// settle reconciles until the cluster is complete, has no problems and accepts writes.
func (c *testCluster) settle() api.RedisStatus {
	c.t.Helper()
	var status api.RedisStatus
	start := time.Now()
	poll.Until(c.t, "the cluster is whole", func() error {
		status, _ = c.reconcile()
		if status.State != "ok" || len(status.Problems) > 0 {
			return fmt.Errorf("state %s: %s", status.State, strings.Join(status.Problems, "; "))
		}
		for _, shard := range status.Shards {
			info, err := c.servers[shard.Primary.Address].as(adminCreds).ClusterInfo(c.t.Context()).Result()
			if err != nil || !strings.Contains(info, "cluster_state:ok") {
				return fmt.Errorf("%s: %v\n%s", shard.Primary.Address, err, info)
			}
		}
		return nil
	})
	c.t.Logf("whole after %v", time.Since(start).Round(time.Millisecond))
	if _, done := c.reconcile(); len(done) > 0 {
		c.t.Errorf("a whole cluster was changed: %q", done)
	}
	return status
}

// app returns a cluster-aware client with the user for applications.
func (c *testCluster) app() *goredis.ClusterClient {
	client := goredis.NewClusterClient(&goredis.ClusterOptions{
		Addrs: []string{c.members[0].Address}, Username: appCreds.User, Password: appCreds.Password, Protocol: 2, DisableIdentity: true,
		MaxRedirects: 2, DialerRetries: 1,
	})
	c.t.Cleanup(func() { _ = client.Close() })
	return client
}

// place is the location of a member.
type place struct {
	node, zone, address string
	shard               int
}

// ring returns three shards with two members each on three nodes, in the given loopback network.
func ring(network string) []place {
	return []place{
		{"data-1", "a", network + ".1", 1}, {"data-1", "a", network + ".1", 3},
		{"data-2", "b", network + ".2", 1}, {"data-2", "b", network + ".2", 2},
		{"data-3", "c", network + ".3", 2}, {"data-3", "c", network + ".3", 3},
	}
}

const keyCount = 300

func write(t *testing.T, client *goredis.ClusterClient) {
	t.Helper()
	for i := range keyCount {
		poll.Until(t, "it takes a key", func() error { return client.Set(t.Context(), fmt.Sprint("key-", i), i, 0).Err() })
	}
}

// allReadable waits until the client can read all keys. A wrong value fails the test at once.
func allReadable(t *testing.T, client *goredis.ClusterClient) {
	t.Helper()
	poll.Until(t, "all keys are readable", func() error {
		if got := readable(t, client); got != keyCount {
			return fmt.Errorf("%d of %d are", got, keyCount)
		}
		return nil
	})
}

// readable counts the keys that have their expected value.
func readable(t *testing.T, client *goredis.ClusterClient) int {
	t.Helper()
	count := 0
	for i := range keyCount {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		got, err := client.Get(ctx, fmt.Sprint("key-", i)).Result()
		cancel()
		if err == nil && got == fmt.Sprint(i) {
			count++
		} else if err == nil || errors.Is(err, goredis.Nil) {
			t.Errorf("key-%d is %q: %v", i, got, err)
		}
	}
	return count
}

func primaries(status api.RedisStatus) []string {
	var out []string
	for _, s := range status.Shards {
		out = append(out, s.Primary.Node)
	}
	return out
}

// TestCluster follows a real cluster from blank members through growth. The cluster then loses a primary with its disk,
// and finally a whole shard.
func TestCluster(t *testing.T) {
	size.Long(t, "a cluster forms, grows and fails over")
	t.Parallel()
	c := &testCluster{t: t, root: t.TempDir(), servers: map[string]*server{}}
	c.spec = api.RedisSpec{Shards: 3, Replicas: 1, MaxMemory: 64 << 20, NodeTimeoutMS: 2000}
	network := program.Loopback()
	place := ring(network)
	for _, p := range place[:5] {
		c.add(p.node, p.zone, p.address, p.shard)
	}

	status, done := c.reconcile()
	want := api.RedisStatus{State: "forming", Shards: []api.ShardStatus{}, Problems: []string{
		"shard 3 has 1 of 2 members; the cluster is created when all have joined",
	}}
	if diff := cmp.Diff(want, status); diff != "" || len(done) > 0 {
		t.Fatalf("with a member missing, done %q, status (-want +got):\n%s", done, diff)
	}

	last := place[5]
	c.add(last.node, last.zone, last.address, last.shard)
	c.members[5].Ready = false
	if status, done = c.reconcile(); len(done) > 0 || status.State != "forming" {
		t.Fatalf("with a member that is not ready: done %q, status %+v", done, status)
	}
	c.members[5].Ready = true

	status = c.settle()
	if got := primaries(status); len(lists.Union(got)) != 3 {
		t.Errorf("primaries are on %v, want three nodes", got)
	}
	if status.SlotsAssigned != redis.SlotCount || status.Primaries != 3 || status.Replicas != 3 || status.Shards[1].Slots != "5461-10921" {
		t.Errorf("status %+v", status)
	}
	app := c.app()
	write(t, app)

	for _, m := range c.members {
		cli := exec.Command("redis-cli", "-c", "-u", "redis://"+m.Address, "--user", api.RedisUserApp, "--no-auth-warning", "GET", "key-7")
		cli.Env = append(cli.Environ(), "REDISCLI_AUTH="+password(api.SecretRedisApp))
		if out, err := cli.CombinedOutput(); err != nil || strings.TrimSpace(string(out)) != "7" {
			t.Errorf("stock redis-cli -c by way of %s: %v\n%s", m, err, out)
		}
		if got, err := redis.Ask(t.Context(), m.Address, appCreds, nil, "GET", "key-7"); err != nil || got != "7" {
			t.Errorf("Ask by way of %s: %v, %v", m, got, err)
		}
	}

	t.Log("a seventh member joins")
	grown := c.add("data-4", "c", network+".4", 1)
	status = c.settle()
	if got := status.Shards[0].Replicas; len(got) != 2 || got[1].Node != grown.Node || !got[1].InSync {
		t.Errorf("replicas of shard 1 are %+v, want data-4 in sync among them", got)
	}

	t.Log("a primary loses its process and its disk")
	lost := status.Shards[1].Primary
	replica := status.Shards[1].Replicas[0]
	before, err := c.servers[lost.Address].monitor()
	if err != nil {
		t.Fatal(err)
	}
	start := time.Now()
	c.servers[lost.Address].kill()
	asked, entry := make(chan error, 1), status.Shards[0].Primary.Address
	go func() {
		_, err := redis.Ask(t.Context(), entry, appCreds, nil, "SET", "name", "written in the failover") // belongs to shard 2
		asked <- err
	}()
	status, done = c.reconcile()
	wantProblem := fmt.Sprintf("shard 2 (slots 5461-10921): its primary %s (%s) is gone; %s (%s) is about to take over",
		lost.Node, lost.Address, replica.Node, replica.Address)
	if status.State != "fail" || !slices.Contains(status.Problems, wantProblem) || len(done) > 0 {
		t.Errorf("after the kill: done %q, state %s, problems %q, want %q", done, status.State, status.Problems, wantProblem)
	}
	poll.Until(t, "the replica took over", func() error {
		if status, _ = c.reconcile(); status.State != "ok" || status.Shards[1].Primary.Address != replica.Address {
			return fmt.Errorf("state %s, primary %+v", status.State, status.Shards[1].Primary)
		}
		return nil
	})
	if err := <-asked; err != nil {
		t.Errorf("a command that waits for the failover: %v", err)
	}
	t.Logf("failover took %v with a node timeout of %d ms", time.Since(start).Round(time.Millisecond), c.spec.NodeTimeoutMS)
	c.servers[lost.Address].wipe()
	c.servers[lost.Address].start()
	status = c.settle()
	if got := status.Shards[1]; got.Primary.Address != lost.Address || !got.Replicas[0].InSync || got.Replicas[0].Address != replica.Address {
		t.Errorf("shard 2 is %+v, want %s as primary again and %s as replica", got, lost.Address, replica.Address)
	}
	for _, m := range c.members {
		text, err := c.servers[m.Address].as(adminCreds).ClusterNodes(t.Context()).Result()
		if err != nil || strings.Contains(text, before.NodeID) {
			t.Errorf("%s still knows %s: %v\n%s", m, before.NodeID, err, text)
		}
	}
	allReadable(t, app)

	t.Log("a shard loses all its copies")
	for _, m := range c.members {
		if m.Shard == 3 {
			c.servers[m.Address].kill()
			c.servers[m.Address].wipe()
			c.servers[m.Address].start()
		}
	}
	const lostAll = ", and no member has a complete copy: its keys are lost, and its slots are not served until you repair the shard"
	poll.Until(t, "the loss is reported", func() error {
		status, _ = c.reconcile()
		if status.State != "fail" || status.SlotsAssigned != redis.SlotCount || !strings.HasSuffix(strings.Join(status.Problems, "\n"), lostAll) {
			return fmt.Errorf("state %s, %d slots, problems %q", status.State, status.SlotsAssigned, status.Problems)
		}
		return nil
	})
	if got := readable(t, app); got < keyCount/2 || got == keyCount {
		t.Errorf("%d of %d keys are readable, want those of two shards", got, keyCount)
	}
}

// TestRandomFaults does to real members what TestPlanInAnyOrder does to a model. It kills and wipes members in any
// order, and starts them again at once or later. One copy of every shard keeps its disk. In the end, all data must be
// there.
func TestRandomFaults(t *testing.T) {
	size.Long(t, "a cluster recovers several times")
	t.Parallel()
	const seed = 10753
	rounds := 3
	if size.Soaking() {
		rounds = 6
	}
	random := rand.New(rand.NewPCG(seed, 0))
	c := &testCluster{t: t, root: t.TempDir(), servers: map[string]*server{}}
	c.spec = api.RedisSpec{Shards: 3, Replicas: 1, MaxMemory: 64 << 20, NodeTimeoutMS: 500}
	for _, p := range ring(program.Loopback()) {
		c.add(p.node, p.zone, p.address, p.shard)
	}
	t.Cleanup(func() {
		if t.Failed() {
			c.evidence()
		}
	})
	c.settle()
	for round := range rounds {
		app := c.app()
		write(t, app)
		status := c.copied()
		shard := status.Shards[random.IntN(len(status.Shards))]
		lost, kept := shard.Primary.Address, shard.Replicas[0].Address
		if random.IntN(3) == 0 {
			lost, kept = kept, lost
		}
		faults := []func(){func() { c.servers[lost].kill(); c.servers[lost].wipe() }}
		for _, m := range c.members {
			if m.Address != lost && random.IntN(4) == 0 {
				faults = append(faults, c.servers[m.Address].kill)
			}
		}
		random.Shuffle(len(faults), func(i, j int) { faults[i], faults[j] = faults[j], faults[i] })
		for _, fault := range faults {
			fault()
			if random.IntN(2) == 0 {
				c.reconcile()
			}
		}
		t.Logf("round %d: %s lost its disk, %s has the copy, %d members are down", round, lost, kept, len(faults))
		for _, i := range random.Perm(len(c.members)) {
			if s := c.servers[c.members[i].Address]; !s.running() {
				s.start()
				for range random.IntN(4) {
					c.reconcile()
				}
			}
		}
		c.settle()
		allReadable(t, c.app())
	}
}

// evidence prints the last log lines of every member.
func (c *testCluster) evidence() {
	for _, m := range c.members {
		log, err := os.ReadFile(c.servers[m.Address].log)
		lines := strings.Split(strings.TrimSpace(string(log)), "\n")
		c.t.Logf("log of %s (%v):\n%s", m, err, strings.Join(lines[max(0, len(lines)-60):], "\n"))
	}
}

// copied waits until all replicas have all data of their primaries.
func (c *testCluster) copied() api.RedisStatus {
	c.t.Helper()
	var status api.RedisStatus
	poll.Until(c.t, "everything is copied", func() error {
		if status, _ = c.reconcile(); status.State != "ok" || len(status.Problems) > 0 { // a busy machine may cause a failover
			return fmt.Errorf("state %s, problems %q", status.State, status.Problems)
		}
		offsets := map[int]int64{}
		for _, m := range c.members {
			instance, err := c.servers[m.Address].monitor()
			if err != nil {
				return err
			}
			if instance.Copy != api.CopyDisk {
				return fmt.Errorf("the copy of %s is %q", m, instance.Copy)
			}
			if other, seen := offsets[m.Shard]; seen && other != instance.Offset {
				return fmt.Errorf("members of shard %d are at %d and %d", m.Shard, other, instance.Offset)
			}
			offsets[m.Shard] = instance.Offset
		}
		return nil
	})
	return status
}

// TestPausedInAFailover stops a keeper after it has planned a failover, until another keeper has done it. The first one
// must take none of its steps.
func TestPausedInAFailover(t *testing.T) {
	size.Long(t, "a cluster recovers while a keeper is paused")
	t.Parallel()
	c := &testCluster{t: t, root: t.TempDir(), servers: map[string]*server{}}
	c.spec = api.RedisSpec{Shards: 3, Replicas: 1, MaxMemory: 64 << 20, NodeTimeoutMS: 2000}
	for _, p := range ring(program.Loopback()) {
		c.add(p.node, p.zone, p.address, p.shard)
	}
	lost := c.servers[c.settle().Shards[0].Primary.Address]
	lost.kill()
	lost.wipe()
	lost.start()

	successor := &testCluster{t: t, spec: c.spec, members: c.members, servers: c.servers}
	var before api.RedisStatus
	pause := func(context.Context) error {
		if before.State == "" {
			stopped := time.Now()
			before = successor.settle()
			time.Sleep(time.Until(stopped.Add(fresh)))
		}
		return nil
	}
	var after api.RedisStatus
	var done []string
	var err error
	poll.Until(t, "a failover is planned", func() error {
		if after, done, err = c.keeper.Reconcile(t.Context(), c.spec, c.members, adminCreds, pause); before.State == "" {
			return fmt.Errorf("nothing was: %+v", after)
		}
		return nil
	})
	if diff := cmp.Diff(primaries(before), primaries(after)); err != nil || len(done) > 0 || diff != "" {
		t.Errorf("did %q, error %v, primaries (-before +after):\n%s", done, err, diff)
	}
	// On a busy machine, members may have no connection for a moment.
	if diff := cmp.Diff(before, successor.settle()); diff != "" {
		t.Errorf("status (-before +after):\n%s", diff)
	}
}

// TestNotConfirmed checks that a controller that no longer leads takes no step.
func TestNotConfirmed(t *testing.T) {
	t.Parallel()
	c := &testCluster{t: t, root: t.TempDir(), servers: map[string]*server{}}
	c.spec = api.RedisSpec{Shards: 1, MaxMemory: 64 << 20, NodeTimeoutMS: 2000}
	m := c.add("data-1", "a", program.Loopback()+".9", 1)
	deposed := errors.New("another one leads")
	_, done, err := c.keeper.Reconcile(t.Context(), c.spec, c.members, adminCreds, func(context.Context) error { return deposed })
	if !errors.Is(err, deposed) || len(done) > 0 {
		t.Errorf("did %q, error %v", done, err)
	}
	if now, err := c.servers[m.Address].monitor(); err != nil || now.Slots != 0 {
		t.Errorf("it is %+v: %v", now, err)
	}
}
