package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"devctl/test/poll"
)

// benchLeavesNoKeys measures the cluster, and a server through TLS.
func benchLeavesNoKeys(t *testing.T, s *stack) {
	bench := func(primaries int, args ...string) {
		t.Helper()
		var report struct {
			Primaries int
			Results   []struct{ RequestsPerSecond float64 }
		}
		r := s.must(t, append([]string{"redis", "bench", "--duration", "1s", "--sizes", "128,8MiB", "-o", "json"}, args...)...)
		err := json.Unmarshal([]byte(r.stdout), &report)
		if err != nil || report.Primaries != primaries || len(report.Results) != 4 || report.Results[3].RequestsPerSecond <= 0 {
			t.Errorf("%v\n%s%s", err, r.stdout, r.stderr)
		}
	}
	c := s.client(t)
	before := c.DBSize(t.Context()).Val()
	bench(3)
	if after, err := c.DBSize(t.Context()).Result(); err != nil || after != before {
		t.Errorf("the cluster had %d keys, and has %d: %v", before, after, err)
	}
	s.must(t, "redis", "create", "measured")
	bench(1, "--to", "measured")
	if left := s.must(t, "redis", "send", "--to", "measured", "DBSIZE").stdout; left != "0\n" {
		t.Errorf("keys left on the server: %s", left)
	}
	s.must(t, "redis", "delete", "measured", "--yes")
}

func viewerRunsTop(t *testing.T, s *stack) {
	file := filepath.Join(t.TempDir(), "viewer.json")
	s.must(t, "access", "grant", "viewer", "--role", "viewer", "--file", file)
	rows := regexp.MustCompile(`(?ms)^main-1 +[\d.]+% .*^redis-1 +data-\d +[\d.]+% +[1-9]\d*MiB$`)
	poll.Until(t, "top shows nodes and units", func() error {
		if r := s.run(t, "top", "--access", file); !rows.MatchString(r.stdout) {
			return fmt.Errorf("it prints:\n%s%s", r.stdout, r.stderr)
		}
		return nil
	})
}

// openForGIRS sends the requests of GIRS' client, which cannot log in.
func openForGIRS(t *testing.T, s *stack) {
	ctx := t.Context()
	requests := func() error {
		c := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{s.endpoint() + ":7010"}, Protocol: 2})
		defer c.Close()
		return c.ForEachShard(ctx, func(ctx context.Context, member *redis.Client) error { // all addresses from CLUSTER SLOTS
			key := "test_key-" + member.Options().Addr
			return errors.Join(member.ConfigGet(ctx, "cluster-require-full-coverage").Err(), c.Set(ctx, key, "0", 0).Err(), c.Get(ctx, key).Err())
		})
	}
	if err := requests(); !strings.Contains(fmt.Sprint(err), "NOAUTH") {
		t.Errorf("by default, a client without a login gets: %v", err)
	}
	s.editSpec(t, "  devctl:redis:\n", "  devctl:redis:\n    open: true\n")
	s.must(t, "deploy")
	poll.Until(t, "the open cluster answers", requests)
	readBack(t, s.client(t), "first")
}
