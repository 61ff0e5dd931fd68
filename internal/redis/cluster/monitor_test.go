package cluster

import (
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
	"devctl/test/program"
	"devctl/test/size"
)

// formed returns a complete cluster with some keys. It has three shards with one replica each.
func formed(t *testing.T, spec api.RedisSpec) (*testCluster, api.RedisStatus) {
	t.Helper()
	c := &testCluster{t: t, root: t.TempDir(), servers: map[string]*server{}, spec: spec}
	for _, p := range ring(program.Loopback()) {
		c.add(p.node, p.zone, p.address, p.shard)
	}
	t.Cleanup(func() {
		if t.Failed() {
			c.evidence()
		}
	})
	c.settle()
	write(t, c.app())
	return c, c.copied()
}

// copyOf waits until the member's node reports where its copy is.
func (s *server) copyOf(want string) api.RedisInstance {
	s.t.Helper()
	var got api.RedisInstance
	poll.Until(s.t, fmt.Sprintf("%s has its copy: %s", s.address, want), func() (err error) {
		if got, err = s.monitor(); err == nil && got.Copy != want {
			err = fmt.Errorf("it says %q", got.Copy)
		}
		return err
	})
	return got
}

// TestWithoutControllers checks that a member serves copies again at once if it starts with all the data that it had,
// and only then.
func TestWithoutControllers(t *testing.T) {
	size.Long(t, "members restart one after the other")
	t.Parallel()
	c, status := formed(t, api.RedisSpec{Shards: 3, Replicas: 1, MaxMemory: 64 << 20, NodeTimeoutMS: 2000})
	follows := func(replica, primary *server) func() error {
		return func() error {
			if _, err := primary.monitor(); err != nil {
				return err
			}
			if got, err := replica.monitor(); err != nil || !got.LinkUp {
				return fmt.Errorf("%+v: %w", got, err)
			}
			return nil
		}
	}
	shard := status.Shards[0]
	primary, replica := c.servers[shard.Primary.Address], c.servers[shard.Replicas[0].Address]
	primary.copyOf(api.CopyDisk)
	replica.copyOf(api.CopyDisk)
	for _, other := range status.Shards[1:] { // without a majority there is no election, however long a start takes
		c.servers[other.Primary.Address].signal("STOP")
	}

	primary.kill()
	primary.start()
	poll.Until(t, "the replica follows its primary, which was killed", follows(replica, primary))
	replica.copyOf(api.CopyDisk)
	replica.kill()
	replica.start()
	poll.Until(t, "the replica, which was killed, follows its primary", follows(replica, primary))

	t.Log("the log of a primary is lost, and all else is there")
	was, before := primary.copyOf(api.CopyDisk), replica.copyOf(api.CopyDisk)
	primary.kill()
	if err := os.RemoveAll(filepath.Join(primary.data, "appendonlydir")); err != nil {
		t.Fatal(err)
	}
	primary.start()
	if got := primary.copyOf(api.CopyNone); got.NodeID != was.NodeID || got.Slots == 0 {
		t.Errorf("the primary is another member now: %+v", got)
	}
	poll.Until(t, "the replica misses its primary", func() error {
		if got, err := replica.monitor(); err != nil || got.LinkUp {
			return fmt.Errorf("%+v: %w", got, err)
		}
		return nil
	})
	asked, at := "", time.Now()
	poll.Until(t, "the replica no longer asks for a copy all the time", func() error {
		if _, err := primary.monitor(); err != nil {
			return err
		}
		stats, err := primary.as(adminCreds).Info(t.Context(), "commandstats").Result()
		if now := redis.ParseInfo(stats)["cmdstat_psync"]; now != asked {
			asked, at = now, time.Now()
		}
		if quiet := time.Since(at); quiet < time.Second {
			return fmt.Errorf("it asked %v ago (%s): %w", quiet, asked, err)
		}
		return err
	})
	if got := replica.copyOf(api.CopyDisk); got.Offset < before.Offset {
		t.Errorf("the replica has dropped its copy: %+v, was %+v", got, before)
	}

	t.Log("everybody is back, the controllers too")
	for _, other := range status.Shards[1:] {
		c.servers[other.Primary.Address].signal("CONT")
	}
	c.settle()
	allReadable(t, c.app())
}

// TestHalfACopy stops the primary while its new replica receives the first copy. No replica may take over, and all data
// must be there when the primary continues.
func TestHalfACopy(t *testing.T) {
	size.Long(t, "a copy is slowed down")
	t.Parallel()
	c, status := formed(t, api.RedisSpec{Shards: 3, Replicas: 1, MaxMemory: 64 << 20, NodeTimeoutMS: 500, MaxWait: 1})
	shard := status.Shards[0]
	primary, replica := c.servers[shard.Primary.Address], c.servers[shard.Replicas[0].Address]
	// It restarts with a pause after each key that it copies: 100 ms each, for a hundred keys.
	replica.kill() // first, or it may be elected
	primary.kill()
	primary.args = []string{"--rdb-key-save-delay", "100000"}
	primary.start()
	replica.wipe()
	replica.start()
	info := func(what string) string {
		text, err := replica.as(adminCreds).Info(t.Context(), "replication").Result()
		if err != nil {
			return err.Error()
		}
		return redis.ParseInfo(text)[what]
	}
	poll.Until(t, "the first copy is on its way", func() error {
		c.reconcile()
		if got := info("master_sync_in_progress"); got != "1" {
			return fmt.Errorf("master_sync_in_progress is %q", got)
		}
		return nil
	})
	primary.freezeNode()
	hung := time.Now()
	var problems []string
	for time.Since(hung) < 5*time.Second { // the fault lasts ten node timeouts, and longer than MaxWait
		status, _ = c.reconcile()
		problems = status.Problems
		if got, err := replica.monitor(); err == nil && (got.Role != "replica" || got.Copy != api.CopyNone) {
			t.Fatalf("after %v the half copy is %+v", time.Since(hung), got)
		}
	}
	want := fmt.Sprintf("shard 1 (slots 0-5460): its primary %s (%s) is gone, and no member that responds has a complete copy: bring back %[1]s (%[2]s)",
		shard.Primary.Node, shard.Primary.Address)
	if !slices.Contains(problems, want) {
		t.Errorf("problems %q, want %q", problems, want)
	}
	primary.signal("CONT")
	c.settle()
	allReadable(t, c.app())
}

// TestRestartedReplicaTakesOver checks that the controllers choose a replica that has restarted and not heard from its
// primary since. Redis itself does not elect it.
func TestRestartedReplicaTakesOver(t *testing.T) {
	size.Long(t, "the keeper first waits for an election")
	t.Parallel()
	c, status := formed(t, api.RedisSpec{Shards: 3, Replicas: 1, MaxMemory: 64 << 20, NodeTimeoutMS: 2000, MaxWait: 600})
	shard := status.Shards[2]
	primary, replica := c.servers[shard.Primary.Address], c.servers[shard.Replicas[0].Address]
	replica.copyOf(api.CopyDisk)
	c.settle() // the keeper has seen both in sync
	replica.kill()
	primary.freezeNode()
	replica.start()
	poll.Until(t, "the replica takes over", func() error {
		if status, _ := c.reconcile(); status.State != "ok" || status.Shards[2].Primary.Address != replica.address {
			return fmt.Errorf("state %s: %q", status.State, status.Problems)
		}
		return nil
	})
	allReadable(t, c.app())
	primary.signal("CONT")
	c.settle()
}

// TestOldCopyWaits lets a replica hang while clients write. When it continues, its primary hangs for good. The replica must
// wait for the primary, and may only take over after MaxWait.
func TestOldCopyWaits(t *testing.T) {
	size.Long(t, "a replica hangs, and then waits for maxWait")
	t.Parallel()
	const wait = 15 * time.Second
	c, status := formed(t, api.RedisSpec{Shards: 3, Replicas: 1, MaxMemory: 64 << 20, NodeTimeoutMS: 2000, MaxLag: 2, MaxWait: int(wait.Seconds())})
	shard := status.Shards[0]
	primary, replica := c.servers[shard.Primary.Address], c.servers[shard.Replicas[0].Address]
	c.settle() // the keeper has seen both in sync
	client := primary.as(appCreds)
	replica.signal("STOP")
	for hung := time.Now(); time.Since(hung) < 2*recent+time.Second; { // the fault
		c.reconcile()
		if err := client.Set(t.Context(), "b", "", 0).Err(); err != nil { // b is in shard 1
			t.Fatal(err)
		}
	}
	primary.freezeNode()
	lost := time.Now()
	replica.signal("CONT")
	var problems, done []string
	poll.Until(t, "the replica takes over", func() error {
		if _, err := replica.monitor(); err != nil {
			return err
		}
		now, steps := c.reconcile()
		done = append(done, steps...)
		problems = append(problems, now.Problems...)
		if now.State != "ok" || now.Shards[0].Primary.Address != replica.address {
			return fmt.Errorf("state %s: %q", now.State, now.Problems)
		}
		return nil
	})
	if after := time.Since(lost); after < wait {
		t.Errorf("it took over after %v, want at least %v", after, wait)
	}
	about := func(texts []string, what ...string) bool {
		return slices.ContainsFunc(texts, func(text string) bool {
			return !slices.ContainsFunc(what, func(part string) bool { return !strings.Contains(text, part) })
		})
	}
	if !about(problems, "bring back "+shard.Primary.Node, "takes over after 15s without a primary: its copy is 1", "s behind") {
		t.Errorf("problems %q", problems)
	}
	if !about(done, "does not answer; its copy is 1", "s behind") {
		t.Errorf("done %q", done)
	}
	primary.signal("CONT")
	c.settle()
}

// TestIncludes checks which files contain at least the data of the noted ones.
func TestIncludes(t *testing.T) {
	t.Parallel()
	note := stored{3, "base-3", "copy"}
	for name, tt := range map[string]struct {
		now  stored
		want bool
	}{
		"the same":                          {note, true},
		"the log was written again":         {stored{4, "base-4", "copy"}, true},
		"the log was lost":                  {stored{1, "base-1", "copy"}, false},
		"another log of the same number":    {stored{3, "another", "copy"}, false},
		"a new copy, and the log is older":  {stored{3, "base-3", "another"}, false},
		"a new copy, and maybe a log of it": {stored{4, "base-4", "another"}, false},
	} {
		if got := tt.now.includes(note); got != tt.want {
			t.Errorf("%s: %v, want %v", name, got, tt.want)
		}
	}
	path := filepath.Join(t.TempDir(), noteFile)
	if none, err := readNote(path); err != nil || note.includes(none) || (stored{}).includes(none) {
		t.Errorf("without a note it is %+v: %v", none, err)
	}
	if err := os.WriteFile(path, []byte(note.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	if got, err := readNote(path); err != nil || got != note {
		t.Errorf("read %+v, %v, want %+v", got, err, note)
	}
}
