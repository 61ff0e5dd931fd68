package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/redis"
	"devctl/test/poll"
	"devctl/test/size"
)

// scene is a cluster of three shards for tables. The primaries are a1, a2 and a3, and their replicas b1, b2 and b3. Shard 1 also has the
// replica c1. Each member has its own node, whose name is the member's first ID.
type scene struct {
	members []Member
	seen    map[string]observation
	keeper  Keeper
	now     time.Time
}

func newScene() *scene {
	s := &scene{seen: map[string]observation{}, now: time.Unix(0, 0)}
	var nodes []node
	for _, id := range []string{"a1", "a2", "a3", "b1", "b2", "b3", "c1"} {
		shard := int(id[1] - '0')
		n := node{id: id, address: id + ":1", epoch: uint64(shard), primaryID: "a" + id[1:]}
		if id == n.primaryID {
			n.primary, n.primaryID, n.slots = true, "", []slotRange{shardRange(shard, 3)}
		}
		nodes, s.members = append(nodes, n), append(s.members, Member{Node: id, Address: n.address, Shard: shard, Ready: true})
	}
	for i, n := range nodes {
		o := observation{nodes: slices.Clone(nodes), state: "ok", epoch: 3, linkUp: true, open: true, keys: 5, offset: 100}
		o.nodes[i].self = true
		o.self = o.nodes[i]
		s.seen[n.address] = o
	}
	s.look()
	return s
}

func (s *scene) look() *picture {
	s.now = s.now.Add(10 * time.Second)
	return s.keeper.look(api.RedisSpec{Shards: 3, Replicas: 1, NodeTimeoutMS: 2000, MaxWait: 30}, s.members, s.seen, nil, s.now)
}

func (s *scene) member(name string) *Member {
	return &s.members[slices.IndexFunc(s.members, func(m Member) bool { return m.Node == name })]
}

func (s *scene) change(name string, how func(*observation)) *scene {
	o := s.seen[s.member(name).Address]
	how(&o)
	s.seen[s.member(name).Address] = o
	return s
}

// cut makes members silent, and lets the others notice it.
func (s *scene) cut(names ...string) *scene {
	for _, name := range names {
		delete(s.seen, s.member(name).Address)
	}
	for _, o := range s.seen {
		for i, n := range o.nodes {
			o.nodes[i].failing = n.failing || slices.Contains(names, n.id)
		}
	}
	return s
}

// replace lets empty members answer for these nodes.
func (s *scene) replace(names ...string) *scene {
	for _, name := range names {
		n := node{id: "new-" + name, address: s.member(name).Address, self: true, primary: true}
		s.seen[n.address] = observation{self: n, nodes: []node{n}, state: "fail"}
	}
	return s
}

// move gives nodes other addresses, where nothing answers yet.
func (s *scene) move(names ...string) *scene {
	for _, name := range names {
		delete(s.seen, s.member(name).Address)
		s.member(name).Address = "new-" + name + ":1"
	}
	return s
}

// TestTakeover checks which replicas take over without a majority of the primaries. Waiting must not change the answer.
func TestTakeover(t *testing.T) {
	t.Parallel()
	const now, noMajority, byHand = "has its keys and takes over now", "once a majority of the primaries is back (1 of 3 respond)", "run CLUSTER FAILOVER TAKEOVER on the replica"
	closed := func(o *observation) { o.open = false }
	for _, tt := range []struct {
		name    string
		fault   func(*scene)
		want    string // the replicas that take over
		problem string // part of a problem in the status
	}{
		{"two were replaced", func(s *scene) { s.replace("a1", "a2") }, "b1 b2", now},
		{"all were replaced", func(s *scene) { s.replace("a1", "a2", "a3") }, "b1 b2 b3", now},
		{"a new leader", func(s *scene) { s.replace("a1", "a2").keeper = Keeper{} }, "b1 b2", now},
		{"the best copy", func(s *scene) { s.replace("a1", "a2").change("c1", func(o *observation) { o.offset++ }) }, "c1 b2", now},
		{"a replica of a working shard is cut off", func(s *scene) { s.replace("a1", "a2").cut("b3") }, "b1 b2", now},

		{"two are cut off", func(s *scene) { s.cut("a1", "a2") }, "", noMajority},
		{"one was replaced, one is cut off", func(s *scene) { s.replace("a1").cut("a2") }, "", noMajority},
		{"two were replaced, one is cut off", func(s *scene) { s.replace("a1", "a2").cut("a3") }, "", "1 of 3 may only be cut off"},
		{"a replica that may have been elected is cut off", func(s *scene) { s.replace("a1", "a2").cut("c1") }, "b2", "bring back or replace c1"},
		{"another member claims the slots", func(s *scene) {
			s.replace("a1", "a2").change("c1", func(o *observation) { o.self.primary, o.self.slots = true, []slotRange{shardRange(1, 3)} })
		}, "b2", "c1 (c1:1) no longer acts as a primary"},
		{"an old epoch", func(s *scene) { s.replace("a1", "a2").change("b2", func(o *observation) { o.epoch = 1 }) }, "b1", "knows the current epoch"},

		{"an empty replica", func(s *scene) { s.replace("a1", "a2", "b2") }, "b1", "no member has a complete copy"},
		{"a partial copy", func(s *scene) { s.replace("a1", "a2").change("b2", closed).member("b2").Reduced = true }, "b1", "no member has a complete copy"},
		{"a partial copy and a complete one", func(s *scene) { s.replace("a1", "a2").change("b1", closed).member("b1").Reduced = true }, "c1 b2", now},
		{"an unchecked copy", func(s *scene) { s.replace("a1", "a2").change("c1", closed) }, "b2", "has checked its copy"},

		{"other addresses", func(s *scene) { s.cut("a1", "a2").move("a1", "a2").replace("a1", "a2") }, "b1 b2", now},
		{"other addresses that are silent", func(s *scene) { s.cut("a1", "a2").move("a1", "a2") }, "", noMajority},
		{"other addresses, but members reach the old ones", func(s *scene) { s.move("a1", "a2").replace("a1", "a2") }, "", noMajority},
		{"other addresses, and a new leader", func(s *scene) { s.cut("a1", "a2").move("a1", "a2").replace("a1", "a2").keeper = Keeper{} }, "", byHand},
		{"two have left the spec and are cut off", func(s *scene) { s.cut("a1", "a2").members = s.members[2:] }, "", byHand},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			s := newScene()
			tt.fault(s)
			for look := range 6 { // longer than MaxWait
				p := s.look()
				var got []string
				for _, step := range s.keeper.due(p, p.plan(), s.now) {
					if step.kind() != "CLUSTER FAILOVER" {
						continue
					}
					if got = append(got, p.seen[step.address].self.id); !slices.Contains(step.command, "TAKEOVER") {
						t.Errorf("%v needs votes", step)
					}
				}
				problems := strings.Join(p.status().Problems, "\n")
				if strings.Join(got, " ") != tt.want || !strings.Contains(problems, tt.problem) {
					t.Fatalf("at look %d, %q take over, want %q and the problem %q:\n%s", look, got, tt.want, tt.problem, problems)
				}
			}
		})
	}
}

// TestMostPrimariesLost loses primaries of a real cluster, so that the rest is not a majority. Nothing may happen while they are only
// silent. Then the cluster must become complete, with all keys.
func TestMostPrimariesLost(t *testing.T) {
	size.Long(t, "four clusters form and recover")
	t.Parallel()
	wipe := func(_ *testCluster, s *server) {
		s.wipe()
		s.start()
	}
	for name, tt := range map[string]struct {
		lost    int
		replace func(*testCluster, *server)
	}{
		"two disks": {2, wipe},
		"all disks": {3, wipe},
		"two logs": {2, func(c *testCluster, s *server) {
			if err := os.RemoveAll(filepath.Join(s.data, "appendonlydir")); err != nil {
				c.t.Fatal(err)
			}
			s.start()
		}},
		"two machines with their addresses": {2, func(c *testCluster, s *server) {
			s.wipe()
			i := slices.IndexFunc(c.members, func(m Member) bool { return m.Address == s.address })
			old := c.members[i]
			c.members = slices.Delete(c.members, i, i+1)
			host, _, _ := strings.Cut(old.Address, ":")
			c.add(old.Node, old.Zone, host+"0", old.Shard)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, status := formed(t, api.RedisSpec{Shards: 3, Replicas: 1, MaxMemory: 64 << 20, NodeTimeoutMS: 2000})
			lost := status.Shards[:tt.lost]
			for _, shard := range lost {
				c.servers[shard.Primary.Address].signal("STOP")
			}
			for _, shard := range lost {
				c.servers[shard.Primary.Address].kill()
			}
			poll.Until(t, "the replicas miss their primaries", func() error {
				c.reconcile()
				for _, shard := range lost {
					if o := c.stillReplica(shard.Replicas[0].Address); !o.misses(o.self.primaryID) {
						return fmt.Errorf("%s does not", o.self.address)
					}
				}
				return nil
			})
			c.reconcile()
			for _, shard := range lost {
				c.stillReplica(shard.Replicas[0].Address)
			}
			for _, shard := range lost {
				tt.replace(c, c.servers[shard.Primary.Address])
			}
			c.settle()
			allReadable(t, c.app())
		})
	}
}

// TestNoTakeoverByADeposedLeader replaces two of three primaries. Only a controller that still leads may act.
func TestNoTakeoverByADeposedLeader(t *testing.T) {
	t.Parallel()
	c, status := formed(t, api.RedisSpec{Shards: 3, Replicas: 1, MaxMemory: 64 << 20, NodeTimeoutMS: 2000})
	lost := status.Shards[:2]
	for _, fault := range []func(*server){func(s *server) { s.signal("STOP") }, (*server).kill, (*server).wipe, (*server).start} {
		for _, shard := range lost {
			fault(c.servers[shard.Primary.Address])
		}
	}
	deposed := errors.New("another controller leads")
	poll.Until(t, "the old leader plans the takeover", func() error {
		status, _, err := c.keeper.Reconcile(t.Context(), c.spec, c.members, adminCreds, func(context.Context) error { return deposed })
		for _, shard := range lost {
			c.stillReplica(shard.Replicas[0].Address)
		}
		if problems := strings.Join(status.Problems, "\n"); !errors.Is(err, deposed) || strings.Count(problems, "takes over now") != 2 {
			return fmt.Errorf("error %v, problems:\n%s", err, problems)
		}
		return nil
	})
	c.keeper = Keeper{}
	poll.Until(t, "the new leader has done it", func() error {
		if status, _ = c.reconcile(); status.State != "ok" {
			return fmt.Errorf("state %s: %q", status.State, status.Problems)
		}
		return nil
	})
	allReadable(t, c.app())
}

// stillReplica observes a member, and ends the test if it has taken over.
func (c *testCluster) stillReplica(address string) (o observation) {
	c.t.Helper()
	member := redis.NewClient(address, adminCreds)
	defer member.Close()
	poll.Until(c.t, address+" answers", func() (err error) {
		o, err = observe(c.t.Context(), member)
		return err
	})
	if o.self.primary {
		c.t.Fatalf("%s has taken over", address)
	}
	return o
}
