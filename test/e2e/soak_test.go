package e2e

import (
	"context"
	"flag"
	"fmt"
	"iter"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"devctl/api"
)

var (
	soakFor  = flag.Duration("soak", 0, "run the long form of each test, and cause random faults for this long")
	soakSeed = flag.Uint64("seed", 0, "the first seed of the random faults; 0: another one each time")
)

// soaking reports whether tests may take long, as in `make soak`.
func soaking() bool { return *soakFor > 0 }

// clusterSeed is the seed of soakCluster without -soak: one data node is removed while another one reboots.
const clusterSeed = 43

// soakCluster injects several random faults at once, and lets the stack heal by itself each time. No write that WAIT 1
// confirmed may be lost, and the stack must be healthy again. The same seed always creates the same faults.
func soakCluster(t *testing.T, s *stack) {
	st := s.healthy(t, 8)
	var writers []*register
	for i, shard := range st.Redis.Shards {
		c := s.client(t)
		r := &register{c: c, prefix: shardKey(t, c, "soak", shard.Primary.Address), confirmed: map[int]int{}}
		r.traffic = startTraffic(t, fmt.Sprint("the writer of shard ", i+1), r.set)
		writers = append(writers, r)
	}
	for _, w := range writers {
		w.traffic.more(t, 40) // something to lose
	}
	eachSeed(t, seeds(clusterSeed, *soakFor), func(seed uint64) {
		s.disturb(t, seed)
		s.healthy(t, len(st.Nodes), time.Now())
		for _, w := range writers {
			w.traffic.more(t, 20)
			w.check(t)
		}
	})
}

// eachSeed runs one round for each seed, until one fails.
func eachSeed(t *testing.T, seeds iter.Seq[uint64], round func(seed uint64)) {
	t.Helper()
	begun, rounds := time.Now(), 0
	for seed := range seeds {
		round(seed)
		if t.Failed() {
			t.Fatalf("seed %d failed; again with: make soak SEED=%[1]d", seed)
		}
		rounds++
		note(t, "%v, %d rounds: nothing confirmed is lost", time.Since(begun).Round(time.Second), rounds)
	}
}

// seeds returns the fixed seed, or new ones for some time if tests may take long.
func seeds(fixed uint64, length time.Duration) iter.Seq[uint64] {
	if *soakFor == 0 && *soakSeed == 0 {
		return slices.Values([]uint64{fixed})
	}
	first, until := *soakSeed, time.Now().Add(length)
	if first == 0 {
		first = rand.Uint64N(1 << 32)
	}
	return func(yield func(uint64) bool) {
		for seed := first; yield(seed) && time.Now().Before(until); seed++ {
		}
	}
}

// disturb injects the faults of a seed. It returns when the last one is over.
func (s *stack) disturb(t *testing.T, seed uint64) {
	random := rand.New(rand.NewPCG(seed, 0))
	faults := chooseFaults(random, s.complete(t))
	var running sync.WaitGroup
	for _, f := range faults {
		note(t, "seed %d: after %v %s", seed, f.after, f)
		running.Go(func() {
			time.Sleep(f.after) // the delay is part of the fault
			f.inject(t, f.node)
		})
	}
	running.Wait()
}

// fault is a fault of one node.
type fault struct {
	name   string
	node   api.NodeStatus
	after  time.Duration
	inject func(t *testing.T, n api.NodeStatus)
}

func (f fault) String() string { return fmt.Sprintf("%s: %s", f.node.Name, f.name) }

// chooseFaults returns up to three overlapping faults. Only the first one can remove a machine, because the other nodes
// then still have copies of its data. If it fills a disk, other nodes of that role have no faults, because the test
// keeps the data of that disk in memory.
func chooseFaults(random *rand.Rand, st api.Status) []fault {
	nodes := slices.Clone(st.Nodes)
	random.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	lasts := func() time.Duration { return time.Duration(1+random.IntN(25)) * time.Second }
	var faults []fault
	for i := range 1 + random.IntN(3) {
		n := nodes[i]
		f := fault{node: n}
		if i > 0 {
			f.after = time.Duration(random.IntN(8000)) * time.Millisecond
		}
		switch kind, length := random.IntN(8), lasts(); {
		case kind == 7 && i == 0 && n.Role != api.RoleWorker:
			f.name = fmt.Sprintf("the disk of its data is full for %v", length)
			f.inject = func(t *testing.T, n api.NodeStatus) {
				unit := n.Units[slices.IndexFunc(n.Units, func(u api.UnitStatus) bool {
					return strings.HasPrefix(u.Name, "redis-") || u.Name == "etcd.service"
				})]
				name := strings.TrimSuffix(unit.Name, ".service")
				ownDisk(t, n, name)
				room(t, n, name, 0)
				time.Sleep(length)
				room(t, n, name, 64)
				sharedDisk(t, n, name)
			}
			nodes = slices.DeleteFunc(nodes, func(other api.NodeStatus) bool { return other.Role == n.Role && other.Name != n.Name })
		case kind == 0 && i == 0:
			f.name = "the machine is removed, disks and all"
			f.inject = func(t *testing.T, n api.NodeStatus) { remove(t, n.ID) }
		case kind <= 1:
			f.name = "the machine is killed"
			f.inject = func(t *testing.T, n api.NodeStatus) { docker(t, "kill", n.ID) }
		case kind == 2:
			f.name = "the machine reboots"
			f.inject = func(t *testing.T, n api.NodeStatus) { docker(t, "restart", n.ID) }
		case kind <= 4:
			f.name = fmt.Sprintf("the machine hangs for %v", length)
			f.inject = func(t *testing.T, n api.NodeStatus) {
				pause(t, n.ID)
				time.Sleep(length)
				docker(t, "unpause", n.ID)
			}
		case kind == 5:
			f.name = fmt.Sprintf("the cable is out for %v", length)
			f.inject = func(t *testing.T, n api.NodeStatus) {
				plug := unplug(t, n)
				time.Sleep(length)
				plug()
			}
		default:
			process := processes[n.Role][random.IntN(len(processes[n.Role]))]
			f.name = process + " is killed"
			f.inject = func(t *testing.T, n api.NodeStatus) { docker(t, "exec", n.ID, "pkill", "-KILL", "-x", process) }
		}
		faults = append(faults, f)
	}
	return faults
}

// processes lists the processes that a fault can kill on nodes of each role.
var processes = map[api.Role][]string{
	api.RoleMain:   {"etcd", "devctld"},
	api.RoleWorker: {"haproxy", "keepalived", "devctld"},
	api.RoleData:   {"redis-server", "devctld"},
}

// unplug disconnects a node's network card, and returns a function that connects it again.
func unplug(t *testing.T, n api.NodeStatus) (plug func()) {
	t.Helper()
	peer := docker(t, "exec", n.ID, "cat", "/sys/class/net/eth0/iflink")
	links, err := filepath.Glob("/sys/class/net/*/ifindex")
	if err != nil {
		t.Fatal(err)
	}
	for _, link := range links {
		if index, err := os.ReadFile(link); err == nil && strings.TrimSpace(string(index)) == peer {
			name := filepath.Base(filepath.Dir(link))
			set := func(state string) {
				if out, err := exec.Command("ip", "link", "set", "dev", name, state).CombinedOutput(); err != nil {
					t.Errorf("ip link set dev %s %s: %v\n%s", name, state, err, out)
				}
			}
			set("down")
			return func() { set("up") }
		}
	}
	t.Fatalf("this machine has no link %s of %s", peer, n.Name)
	return nil
}

// registers is the number of keys in a register.
const registers = 5000

// register writes increasing numbers to the same keys. It remembers the largest number of each key that a replica
// confirmed. It compares them with what it overwrites, and with all keys after each round.
type register struct {
	c       *redis.ClusterClient
	prefix  string
	traffic *traffic

	mu        sync.Mutex
	confirmed map[int]int // by key number
	lost      []string    // what was missing when it was overwritten
}

// set writes i to the next key.
func (r *register) set(ctx context.Context, i int) error {
	n := i % registers
	key := fmt.Sprint(r.prefix, n)
	before, confirmed, err := replace(ctx, r.c, key, i)
	if !confirmed { // this may be an old primary
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if want := r.confirmed[n]; before < want {
		r.lost = append(r.lost, fmt.Sprintf("%s was %d, want at least %d", key, before, want))
	}
	r.confirmed[n] = i
	return nil
}

// check fails the test unless every key has at least the number that was confirmed.
func (r *register) check(t *testing.T) {
	t.Helper()
	r.mu.Lock()
	defer r.mu.Unlock()
	for key, want := range r.confirmed {
		if got, _ := strconv.Atoi(get(t, r.c, fmt.Sprint(r.prefix, key))); got < want { // 0 if the key does not exist
			r.lost = append(r.lost, fmt.Sprintf("%s%d is %d, want at least %d", r.prefix, key, got, want))
		}
	}
	if len(r.lost) > 0 || len(r.confirmed) == 0 {
		t.Errorf("%d of %d confirmed writes are lost:\n%s", len(r.lost), len(r.confirmed), strings.Join(r.lost, "\n"))
	}
}
