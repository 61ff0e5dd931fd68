package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"devctl/test/poll"
	"devctl/test/size"
)

const valkeyLine = "    engine: valkey\n"

func (s *stack) withValkey(t *testing.T) *stack {
	t.Helper()
	s.editSpec(t, "devctl:redis:\n", "devctl:redis:\n"+valkeyLine)
	return s
}

func TestFaultsOnValkey(t *testing.T) {
	t.Parallel()
	injectFaults(t, newStack(t, "e2evkfault", "198.18.116.0/24").withValkey(t))
}

func TestBackupOnValkey(t *testing.T) {
	t.Parallel()
	backUpAndRestore(t, newStack(t, "e2evkbackup", "198.18.117.0/24").withValkey(t))
}

// runsValkey returns a check that a process is Valkey, or that it is not.
func runsValkey(want bool) func(context.Context, *redis.Client) error {
	return func(ctx context.Context, c *redis.Client) error {
		info, err := c.Info(ctx, "server").Result()
		if err == nil && strings.Contains(info, "valkey_version:8.") != want {
			return fmt.Errorf("%s says: %s", c.Options().Addr, info)
		}
		return err
	}
}

// TestValkey changes a cluster and a server to Valkey while clients write, and takes the way back through a backup.
func TestValkey(t *testing.T) {
	t.Parallel()
	s := newStack(t, "e2evalkey", "198.18.118.0/24")
	s.editSpec(t, "count: 3                 # odd", "count: 1                 # odd")
	s.must(t, "up", "--yes")
	server := s.newServerClient(t, "queue", "--replicas", "1")
	s.refusesWith(t, "devctl:valkey", "redis", "update", "queue", "--engine", "valkey")
	cluster := s.client(t)
	writeAndReadBack(t, cluster, "before")
	written := &ledger{c: cluster, prefix: "during-"}

	s.step(t, "the cluster changes", func(t *testing.T, s *stack) {
		load := startTraffic(t, "the cluster's writer", written.set)
		if out := s.withValkey(t).must(t, "preview").stdout; !strings.Contains(out, "Cluster changes to Valkey") {
			t.Errorf("the preview does not warn:\n%s", out)
		}
		note(t, "%s", s.must(t, "up", "--yes").stderr)
		load.more(t, 20)
		load.stop(t)
		written.check(t)
		readBack(t, cluster, "before")
		poll.Until(t, "all members run Valkey", func() error { return cluster.ForEachShard(t.Context(), runsValkey(true)) })
	})

	confirmed := []any{"first"}
	hasAll := func(t *testing.T, valkey bool) {
		t.Helper()
		poll.Until(t, "the server has its engine", func() error { return runsValkey(valkey)(t.Context(), server) })
		if missing, err := server.SAdd(t.Context(), "set", confirmed...).Result(); missing > 0 || err != nil {
			t.Errorf("%d of %d writes are lost: %v", missing, len(confirmed), err)
		}
	}
	s.step(t, "the server changes", func(t *testing.T, s *stack) {
		poll.Until(t, "the server answers", func() error { return server.SAdd(t.Context(), "set", confirmed...).Err() })
		load := startTraffic(t, "the server's writer", func(ctx context.Context, i int) error {
			err := server.SAdd(ctx, "set", i).Err()
			if err == nil {
				confirmed = append(confirmed, i)
			}
			return err
		})
		s.must(t, "redis", "update", "queue", "--engine", "valkey")
		load.more(t, 20)
		load.stop(t)
		hasAll(t, true)
		if got := s.must(t, "redis", "connect", "queue", "SADD", "packed", "a", "b").stdout; got != "2\n" {
			t.Errorf("redis connect prints %q", got)
		}
	})

	s.editSpec(t, valkeyLine, "")
	t.Run("nothing changes back in place", func(t *testing.T) {
		s.refusesWith(t, "cannot change back", "up", "--yes")
		s.refusesWith(t, "cannot change back", "redis", "update", "queue", "--engine", "redis")
	})
	t.Run("a backup takes the server back", func(t *testing.T) {
		s.must(t, "backup", "create")
		note(t, "%s", s.must(t, "backup", "check").stdout)
		s.must(t, "redis", "delete", "queue", "--yes")
		server = s.newServerClient(t, "queue", "--engine", "redis")
		s.must(t, "backup", "restore", "--latest", "--server", "queue")
		hasAll(t, false)
	})
	t.Run("a backup takes the cluster back", func(t *testing.T) {
		size.Repeat(t, "the server has taken this way, and TestRecoverFromBackup recovers a cluster")
		s.must(t, "destroy", "--yes")
		s.must(t, "recover", "--yes")
		written.c = s.client(t)
		written.check(t)
		poll.Until(t, "all members run Redis", func() error { return written.c.ForEachShard(t.Context(), runsValkey(false)) })
	})
}

// newServerClient runs `redis create`, and returns a client of the new server.
func (s *stack) newServerClient(t *testing.T, args ...string) *redis.Client {
	t.Helper()
	var server struct{ URL string }
	out := s.must(t, append([]string{"redis", "create", "-o", "json"}, args...)...).stdout
	if err := json.Unmarshal([]byte(out), &server); err != nil {
		t.Fatal(err)
	}
	options, err := redis.ParseURL(server.URL)
	if err != nil {
		t.Fatal(err)
	}
	c := redis.NewClient(options)
	t.Cleanup(func() { c.Close() })
	return c
}
