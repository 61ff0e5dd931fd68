package e2e

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"devctl/api"
	"devctl/test/poll"
)

// TestDiskFull gives the two members of a shard very small disks. It fills the primary's disk, then the replica's, then
// both. Confirmed writes must stay, and other shards must not be affected. status must name the full disks and the
// effect on the shard. Once there is space, everything must continue by itself.
func TestDiskFull(t *testing.T) {
	t.Parallel()
	s := newStack(t, "e2edisk", "198.18.61.0/24")
	s.withOneWorker(t)
	s.must(t, "up", "--yes")
	s.healthy(t, s.nodeCount(t))
	s.cutPower(t)
	st := s.healthy(t, s.nodeCount(t))
	first := st.Redis.Shards[0]
	home, spare := node(t, st, first.Primary.Node), node(t, st, first.Replicas[0].Node)
	for _, n := range []api.NodeStatus{home, spare} {
		ownDisk(t, n, "redis-1")
		st = s.healthy(t, s.nodeCount(t), time.Now())
	}
	first = st.Redis.Shards[0] // from now on the primary belongs on its current node
	home, spare = node(t, st, first.Primary.Node), node(t, st, first.Replicas[0].Node)

	c := s.client(t, func(o *redis.ClusterOptions) { o.DialTimeout, o.ReadTimeout = time.Minute, time.Minute })
	f := &filler{c: c, prefix: shardKey(t, c, "full", first.Primary.Address)}
	var others []*traffic
	for i, shard := range st.Redis.Shards[1:] {
		patiently := s.strict(t)
		others = append(others, startTraffic(t, fmt.Sprint("who writes and reads in shard ", i+2),
			settingAndGetting(patiently, shardKey(t, patiently, "other", shard.Primary.Address))))
	}
	full := func(n api.NodeStatus) string {
		return fmt.Sprintf("the disk of redis-1.service on %s is full; free space for %s/redis-1 there, and Redis continues by itself", n.Name, api.DataDir)
	}

	t.Run("the primary's disk is full: its replica takes over", func(t *testing.T) {
		room(t, home, "redis-1", 8)
		f.writeUntilRefused(t)
		refused := time.Now()
		poll.Until(t, "the shard takes writes again", func() error { return f.write(t, 1) })
		note(t, "writes again %v after the first was refused", time.Since(refused).Round(100*time.Millisecond))
		s.complains(t, full(home))
		s.waitStatus(t, "the replica has taken over", leads(spare.Name))
		room(t, home, "redis-1", 128)
		s.healthyAgain(t, home.Name)
	})
	t.Run("the replica's is full: the primary continues", func(t *testing.T) {
		room(t, spare, "redis-1", 3)
		if err := f.write(t, 60); err != nil {
			t.Fatal(err)
		}
		s.complains(t, full(spare))
	})
	t.Run("both are full: the shard refuses writes, and reports it", func(t *testing.T) {
		room(t, home, "redis-1", 3)
		f.writeUntilRefused(t)
		s.complains(t, full(home), full(spare), fmt.Sprintf("%s (%s) cannot write its log: No space left on device; "+
			"shard 1 rejects writes: no replica in sync can take over", home.Name, first.Primary.Address))
		f.check(t, c)
		room(t, home, "redis-1", 128)
		roomy := time.Now()
		poll.Until(t, "the shard takes writes again", func() error { return f.write(t, 1) })
		note(t, "writes again %v after there is room", time.Since(roomy).Round(100*time.Millisecond))
		room(t, spare, "redis-1", 128)
		s.healthyAgain(t, home.Name)
	})
	t.Run("a log from a full disk can be read again", func(t *testing.T) {
		killed := time.Now()
		docker(t, "exec", home.ID, "systemctl", "kill", "--signal=KILL", "redis-1")
		poll.Until(t, "Redis has read it", func() error {
			log := docker(t, "exec", home.ID, "journalctl", "--unit=redis-1", fmt.Sprint("--since=@", killed.Unix()))
			if !strings.Contains(log, "DB loaded from append only file") {
				return errors.New(log)
			}
			return nil
		})
		s.healthyAgain(t, home.Name) // before, its replica may still take over
		poll.Until(t, "the shard takes writes again", func() error { return f.write(t, 1) })
	})
	t.Run("a main node's is full: etcd continues without it", func(t *testing.T) {
		n := node(t, st, "main-2")
		ownDisk(t, n, "etcd")
		s.healthy(t, s.nodeCount(t))
		s.waitStatus(t, "status tells what is wrong", func(st api.Status) error {
			if len(st.Missing) > 0 {
				return fmt.Errorf("%s is missing", st.Missing[0].Name)
			}
			units := node(t, st, n.Name).Units
			at := slices.IndexFunc(units, func(u api.UnitStatus) bool { return u.Name == "etcd.service" })
			switch {
			case at >= 0 && strings.Contains(units[at].Message, "no space left on device"):
				return nil
			case at >= 0 && units[at].Ready(): // it still has space, perhaps from a file that it has removed meanwhile
				room(t, n, "etcd", 0)
				fillEtcd(t, node(t, st, "main-3"))
			}
			return fmt.Errorf("units %+v", units)
		})
		room(t, n, "etcd", 256)
		s.healthy(t, s.nodeCount(t), time.Now())
	})
	for _, w := range others {
		w.faultless(t)
	}
	f.check(t, c)
	f.check(t, s.client(t)) // a new client
}

// fillEtcd writes 20 MiB to etcd from a main node. Members use the space that they have reserved first. An election
// ends it early.
func fillEtcd(t *testing.T, n api.NodeStatus) {
	t.Helper()
	docker(t, "exec", n.ID, "sh", "-ec", fmt.Sprintf(`cp %s/ca.crt %s/controller.* /run/
		for file in ca.crt controller.crt controller.key; do podman cp /run/$file etcd:/tmp/; rm /run/$file; done
		podman exec etcd sh -ec 'for i in $(seq 20); do
			head -c 1M /dev/zero | tr "\\0" x | etcdctl --endpoints=https://127.0.0.1:%d \
				--cacert=/tmp/ca.crt --cert=/tmp/controller.crt --key=/tmp/controller.key put filler || break
		done' `, api.PKIDir, api.NodePKIDir, api.EtcdClientPort))
}

// dataOf returns the folder with the data of etcd or of a Redis Cluster member.
func dataOf(unit string) string {
	if unit == "etcd" {
		return api.EtcdDataDir
	}
	return path.Join(api.DataDir, unit)
}

// ownDisk moves the data of etcd or of a Redis Cluster member to a separate disk.
func ownDisk(t *testing.T, n api.NodeStatus, unit string) {
	t.Helper()
	docker(t, "exec", n.ID, "sh", "-ec", fmt.Sprintf(`systemctl stop devctl-agent %[2]s # or the agent would start it again
		cp -a %[1]s /run/was
		mount -t tmpfs -o size=512m,mode=0700,$(stat --format=uid=%%u,gid=%%g /run/was) own %[1]s
		cp -a /run/was/. %[1]s
		rm -r /run/was
		systemctl start %[2]s devctl-agent`, dataOf(unit), unit))
}

// sharedDisk moves the data back.
func sharedDisk(t *testing.T, n api.NodeStatus, unit string) {
	t.Helper()
	docker(t, "exec", n.ID, "sh", "-ec", fmt.Sprintf(`systemctl stop devctl-agent %[2]s
		cp -a %[1]s /run/was
		umount %[1]s
		rm -r %[1]s/*
		cp -a /run/was/. %[1]s
		rm -r /run/was
		systemctl start --no-block %[2]s devctl-agent`, dataOf(unit), unit))
}

// room resizes the unit's separate disk so that it has mib MiB of free space. It retries, because the disk cannot be
// smaller than its data, and the unit may write meanwhile.
func room(t *testing.T, n api.NodeStatus, unit string, mib int) {
	t.Helper()
	resize := fmt.Sprintf(`cd %s
		mount -o remount,size=$(($(df --output=used . | tail -n 1) + %d * 1024))k "$PWD"`, dataOf(unit), mib)
	poll.Until(t, "resize the disk of "+unit, func() error {
		if out, err := exec.Command("docker", "exec", n.ID, "sh", "-ec", resize).CombinedOutput(); err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		return nil
	})
}

// healthyAgain waits until the stack is healthy and the first shard's primary is back on its node.
func (s *stack) healthyAgain(t *testing.T, primary string) {
	t.Helper()
	begun := time.Now()
	s.waitStatus(t, "the primary is back where it belongs", leads(primary))
	s.healthy(t, s.nodeCount(t), begun)
}

// leads returns a check that the first shard's primary is on a node.
func leads(node string) func(api.Status) error {
	return func(st api.Status) error {
		if len(st.Redis.Shards) == 0 {
			return errors.New("the status has no shards")
		}
		if is := st.Redis.Shards[0].Primary.Node; is != node {
			return fmt.Errorf("it is on %s", is)
		}
		return nil
	}
}

// complains waits until the status has these problems, and until its text shows them too. A member whose disk is full
// frees a little space when it starts again, so the problems may come and go.
func (s *stack) complains(t *testing.T, problems ...string) {
	t.Helper()
	begun := time.Now()
	s.waitStatus(t, "status tells what is wrong", func(st api.Status) error {
		if st.Healthy || slices.ContainsFunc(problems, func(p string) bool { return !slices.Contains(st.Problems, p) }) {
			return fmt.Errorf("healthy %v, problems %q", st.Healthy, st.Problems)
		}
		return nil
	})
	note(t, "told within %v", time.Since(begun).Round(100*time.Millisecond))
	poll.Until(t, "devctl status reports it", func() error {
		text := s.run(t, "status").stdout
		for _, p := range append(problems, "Problems") {
			if !strings.Contains(text, p) {
				return fmt.Errorf("it does not say %q:\n%s", p, text)
			}
		}
		return nil
	})
}

// filler writes values that fill a disk, and records which ones were confirmed.
type filler struct {
	c         *redis.ClusterClient
	prefix    string
	tried     int
	confirmed []int
}

// large is 64 KiB that do not compress.
var large = func() string {
	noise := make([]byte, 64<<10)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise) // it never fails
	return string(noise)
}()

// write writes n values, each to a new key, and returns the first error.
func (f *filler) write(t *testing.T, n int) error {
	t.Helper()
	for range n {
		i := f.tried
		f.tried++
		if err := f.c.Set(t.Context(), fmt.Sprint(f.prefix, i), fmt.Sprint(i, large), 0).Err(); err != nil {
			return err
		}
		f.confirmed = append(f.confirmed, i)
	}
	return nil
}

// writeUntilRefused writes until Redis says that its disk is full.
func (f *filler) writeUntilRefused(t *testing.T) {
	t.Helper()
	if err := f.write(t, 400); err == nil || !strings.Contains(err.Error(), "No space left on device") {
		t.Fatalf("a write to a full disk: %v", err)
	}
}

// check checks that every confirmed value still exists.
func (f *filler) check(t *testing.T, c *redis.ClusterClient) {
	t.Helper()
	lost := 0
	for _, i := range f.confirmed {
		if got := get(t, c, fmt.Sprint(f.prefix, i)); got != fmt.Sprint(i, large) {
			lost++
			note(t, "%s%d has %d bytes", f.prefix, i, len(got))
		}
	}
	if lost > 0 {
		t.Errorf("%d of %d confirmed values are lost", lost, len(f.confirmed))
	}
	note(t, "%d confirmed values, %d lost", len(f.confirmed), lost)
}
