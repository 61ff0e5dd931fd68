package sentinel

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	goredis "github.com/redis/go-redis/v9"

	"devctl/api"
	"devctl/test/poll"
	"devctl/test/program"
)

// TestStalledSubscribers publishes half of a cache's memory to subscribers that do not read. The server has started with
// the limits for more memory.
func TestStalledSubscribers(t *testing.T) {
	t.Parallel()
	for _, subscribers := range []int{3, 40} {
		t.Run(fmt.Sprint(subscribers, " subscribers"), func(t *testing.T) {
			t.Parallel()
			ctx := t.Context()
			dir := t.TempDir()
			address := program.Loopback() + ".1:6379"
			hash := api.HashOf("geheim")
			spec := api.RedisServer{Name: "cache", Memory: 64 << 20, Hash: hash, Manager: hash, Settings: api.RedisSettings{Eviction: "allkeys-lru"}}
			larger := spec
			larger.Memory *= 16
			file := filepath.Join(dir, "server.conf")
			if err := os.WriteFile(file, []byte(strings.Replace(MemberConfig(larger, address).Content, serverData, dir, 1)), 0o600); err != nil {
				t.Fatal(err)
			}
			program.Start(t, program.RedisServer(t), file)
			join := api.File{Content: fmt.Sprintf(`{"address": %q, "password": "geheim"}`, address)}
			poll.Until(t, "it has the limits", func() error { return Resize(ctx, MemberConfig(spec, address), join) })

			client := goredis.NewClient(&goredis.Options{Addr: address, Password: "geheim", ReadTimeout: poll.Limit})
			defer client.Close()
			const keys = 5000
			fill := client.Pipeline()
			for i := range keys {
				fill.Set(ctx, fmt.Sprint("session:", i), strings.Repeat("x", 200), 0)
			}
			if _, err := fill.Exec(ctx); err != nil {
				t.Fatal(err)
			}
			for range subscribers {
				stalled := client.Subscribe(ctx, "news")
				defer stalled.Close()
				if _, err := stalled.Receive(ctx); err != nil {
					t.Fatal(err)
				}
			}

			var receivers int64
			for range 30 * 16 {
				receivers = client.Publish(ctx, "news", strings.Repeat("m", 64<<10)).Val()
				if err := client.Set(ctx, "session:0", "x", 0).Err(); err != nil {
					t.Fatalf("a write gets %v", err)
				}
			}
			if left, err := client.DBSize(ctx).Result(); left != keys || receivers != 0 {
				t.Errorf("%d of %d keys and %d subscribers are left: %v", left, keys, receivers, err)
			}
		})
	}
}
