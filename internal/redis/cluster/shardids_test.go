package cluster

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"devctl/api"
	"devctl/test/poll"
	"devctl/test/program"
	"devctl/test/size"
)

func TestAlignShardIDs(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct{ text, want string }{
		"a file of Redis": {
			"a :1 master -\nb :2 slave a\nvars currentEpoch 1 lastVoteEpoch 0\n",
			"a :1 master -\nb :2 slave a\nvars currentEpoch 1 lastVoteEpoch 0\n",
		},
		"a chain, and another shard": {
			"c shard-id=3 slave b\nb shard-id=2 slave a\na shard-id=1 master -\nd shard-id=4 master -",
			"c shard-id=1 slave b\nb shard-id=1 slave a\na shard-id=1 master -\nd shard-id=4 master -",
		},
		"a circle":           {"a shard-id=1 slave b\nb shard-id=2 slave a", "a shard-id=1 slave b\nb shard-id=1 slave a"},
		"an unknown primary": {"a shard-id=1 slave b", "a shard-id=1 slave b"},
	} {
		if got := alignShardIDs(tt.text); got != tt.want {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}

func TestValkeyStartsWithMendedShardIDs(t *testing.T) {
	size.Long(t, "it needs Valkey")
	t.Parallel()
	spec := api.RedisSpec{Shards: 3, Replicas: 1, MaxMemory: 64 << 20, NodeTimeoutMS: 2000, Engine: api.EngineValkey}
	place := ring(program.Loopback())[0]
	s := newServer(t, t.TempDir(), spec, place.shard, place.node, place.address)
	text := strings.NewReplacer("ONE", strings.Repeat("1", 40), "TWO", strings.Repeat("2", 40), "HOST", place.address).Replace(
		"ONE HOST:7109@17109,,tls-port=0,shard-id=ONE slave TWO 0 0 1 connected\n" +
			"TWO HOST:7101@17101,,tls-port=0,shard-id=TWO myself,master - 0 0 1 connected 0-5460\n" +
			"vars currentEpoch 1 lastVoteEpoch 0\n")
	if err := os.MkdirAll(s.data, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(s.data, "nodes.conf"), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), poll.Limit)
	defer cancel()
	out, err := exec.CommandContext(ctx, s.program, s.conf).CombinedOutput()
	if !strings.Contains(string(out), "corrupted cluster config file") {
		t.Fatalf("Valkey has not refused the file: %v\n%s", err, out)
	}
	s.start()
}
