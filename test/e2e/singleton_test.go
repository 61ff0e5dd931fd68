package e2e

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"devctl/api"
	"devctl/test/poll"
	"devctl/units"
)

// beats are the times when the instances of a singleton ran, by their fence and in order. All nodes share one clock.
type beats map[int64][]time.Duration

// listen adds what the instances on responding workers have logged.
func (b beats) listen(st api.Status, unit string) {
	for _, n := range st.Nodes {
		if n.Role != api.RoleWorker {
			continue
		}
		logs, err := exec.Command("docker", "exec", n.ID, "journalctl", "--quiet", "--output=cat", "--unit="+unit, "--grep=^beat ").Output()
		if err != nil {
			continue // the machine is away; or nothing ran there
		}
		for line := range strings.Lines(string(logs)) {
			var fence, at int64
			if _, err := fmt.Sscanf(line, "beat %d %d", &fence, &at); err == nil && !slices.Contains(b[fence], time.Duration(at)) {
				b[fence] = append(b[fence], time.Duration(at))
			}
		}
	}
	for _, times := range b {
		slices.Sort(times)
	}
}

// latest returns the largest fence.
func (b beats) latest() int64 {
	var out int64
	for fence := range b {
		out = max(out, fence)
	}
	return out
}

// late returns for how long an instance ran at the same time as a newer one. frozen is set if it had been frozen before.
func (b beats) late(fence int64) (late time.Duration, frozen bool) {
	for newer := range maps.Keys(b) {
		if newer <= fence {
			continue
		}
		begun := b[newer][0]
		after, _ := slices.BinarySearch(b[fence], begun)
		if times := b[fence]; after < len(times) {
			late = max(late, times[len(times)-1]-times[after])
			frozen = after > 0 && times[after]-times[after-1] > units.FenceTimeout
		}
	}
	return late, frozen
}

// fencedStore refuses writes with a smaller fence than it has seen.
type fencedStore struct {
	mu      sync.Mutex
	fence   int64
	writers []int64 // the start times of the instances whose writes it took, in the order of the writes
	refused int
}

// startStore serves a store until the test ends.
func startStore(t *testing.T, address string) *fencedStore {
	t.Helper()
	l, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	store := &fencedStore{}
	server := &http.Server{Handler: store}
	go server.Serve(l)
	t.Cleanup(func() { server.Close() })
	return store
}

func (f *fencedStore) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	f.mu.Lock()
	defer f.mu.Unlock()
	var fence, started int64
	if _, err := fmt.Sscanf(r.URL.Path, "/%d/%d", &fence, &started); err != nil || fence < f.fence {
		f.refused++
		w.WriteHeader(http.StatusConflict)
		return
	}
	f.fence, f.writers = fence, slices.Compact(append(f.writers, started))
}

// waitForNewer waits until the store has taken a write with a larger fence.
func (f *fencedStore) waitForNewer(t *testing.T, fence int64) {
	t.Helper()
	poll.Until(t, "a new instance writes to the store", func() error {
		f.mu.Lock()
		defer f.mu.Unlock()
		if f.fence <= fence {
			return fmt.Errorf("its fence is %d", f.fence)
		}
		return nil
	})
}

// check checks that the store took no write of an instance after one of a newer instance.
func (f *fencedStore) check(t *testing.T) {
	t.Helper()
	f.mu.Lock()
	defer f.mu.Unlock()
	note(t, "the store refused %d writes", f.refused)
	if !slices.IsSorted(f.writers) {
		t.Errorf("the store took a write of an old instance: its writers started at %v", f.writers)
	}
}

// singletonSoak limits the random rounds of TestSingleton. It is the time for about a hundred.
const singletonSoak = 40 * time.Minute

// TestSingleton checks that two instances of a singleton never run at once, whatever happens to its node. A frozen instance
// may run for a moment when it wakes, but a store that checks the fence takes no write from it.
func TestSingleton(t *testing.T) {
	t.Parallel()
	s := newStack(t, "e2ealone", "198.18.81.0/24")
	const address = "198.18.81.1:18081" // of this machine, so that no fault hits the store
	s.serve(t, "services:\n  clock: {build: ./web, command: [beat], environment: {STORE: '"+address+"'}, x-devctl: {singleton: true}}\n")
	s.withoutRedis(t)
	if !soaking() {
		s.withOneMain(t)
	}
	s.must(t, "up", "--yes")
	store := startStore(t, address)
	defer store.check(t)
	store.waitForNewer(t, 0)
	const unit = "app-clock-1.service"
	nodes := s.nodeCount(t)
	fence := func(signal string) func(*testing.T, api.NodeStatus) func() {
		return func(t *testing.T, n api.NodeStatus) func() {
			poll.Until(t, "the fence gets "+signal, func() error { // on a busy machine, it may be starting again
				return exec.Command("docker", "exec", n.ID, "pkill", "-"+signal, "-f", "^/usr/local/bin/devctld fence").Run()
			})
			return func() {}
		}
	}
	type nodeFault struct {
		name   string
		inject func(t *testing.T, n api.NodeStatus) (end func())
	}
	faults := []nodeFault{
		{"the machine hangs", func(t *testing.T, n api.NodeStatus) func() {
			pause(t, n.ID)
			return func() { docker(t, "unpause", n.ID) }
		}},
		{"the cable is out", unplug},
		{"the fence hangs", fence("STOP")},
		{"the fence is killed", fence("KILL")},
		{"the machine is killed", func(t *testing.T, n api.NodeStatus) func() {
			docker(t, "kill", n.ID)
			return func() {}
		}},
	}
	all := beats{}
	round := func(f nodeFault) {
		st := s.healthy(t, nodes)
		all.listen(st, unit)
		before, home := all.latest(), home(t, st, unit)
		begun := time.Now()
		note(t, "it runs on %s, and %s", home.Name, f.name)
		end := f.inject(t, home)
		poll.Until(t, "another instance runs", func() error {
			if all.listen(st, unit); all.latest() == before {
				return fmt.Errorf("the latest one has the fence %d", before)
			}
			return nil
		})
		note(t, "another instance ran after %v", time.Since(begun).Round(100*time.Millisecond))
		store.waitForNewer(t, before)
		end()
		s.healthy(t, nodes, time.Now())
		all.listen(st, unit)
		for old := range all {
			if late, frozen := all.late(old); late > 0 && !frozen {
				t.Fatalf("when %s, two instances ran at the same time for %v: %s", f.name, late, strconv.FormatInt(old, 10))
			} else if late > time.Second && soaking() { // `make test` has no limits in seconds
				t.Fatalf("a frozen instance ran for %v after it woke: %d", late, old)
			} else if late > 0 {
				note(t, "a frozen instance ended %v after it woke", late)
			}
		}
	}
	for _, f := range faults {
		round(f)
	}
	if soaking() {
		eachSeed(t, seeds(0, min(*soakFor, singletonSoak)), func(seed uint64) {
			round(faults[rand.New(rand.NewPCG(seed, 0)).IntN(len(faults))])
		})
	}
}

// home returns the worker with a unit.
func home(t *testing.T, st api.Status, unit string) api.NodeStatus {
	t.Helper()
	at := slices.IndexFunc(st.Nodes, func(n api.NodeStatus) bool {
		return slices.ContainsFunc(n.Units, func(u api.UnitStatus) bool { return u.Name == unit && u.Ready() })
	})
	if at < 0 {
		t.Fatalf("no node runs %s", unit)
	}
	return st.Nodes[at]
}
