package sentinel

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	goredis "github.com/redis/go-redis/v9"

	"devctl/api"
	"devctl/internal/redis"
	"devctl/test/poll"
	"devctl/test/program"
)

// TestServerSettings changes the eviction and the events of a real server while it runs.
func TestServerSettings(t *testing.T) {
	t.Parallel()
	ctx, dir, address := t.Context(), t.TempDir(), program.Loopback()+".1:6379"
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	config := func(settings api.RedisSettings) api.File {
		hash := api.HashOf("geheim")
		server := api.RedisServer{Name: "cache", Memory: 8 << 20, Hash: hash, Manager: hash, Settings: settings}
		return MemberConfig(server, address)
	}
	first, file := config(api.RedisSettings{Events: "Ex"}), filepath.Join(dir, "server.conf")
	must(os.WriteFile(file, []byte(strings.Replace(first.Content, serverData, dir, 1)), 0o600))
	program.Start(t, program.RedisServer(t), file)
	client := goredis.NewClient(&goredis.Options{Addr: address, Password: "geheim", Protocol: 2, DisableIdentity: true})
	defer client.Close()
	poll.Until(t, "it answers", func() error { return client.Ping(ctx).Err() })

	events := client.Subscribe(ctx, "__keyevent@0__:expired")
	_, err := events.Receive(ctx)
	must(err)
	must(client.Set(ctx, "session", "x", time.Millisecond).Err())
	if event, err := events.ReceiveTimeout(ctx, time.Minute); !strings.Contains(fmt.Sprint(event), "session") {
		t.Errorf("the event of an expired key is %v: %v", event, err)
	}
	must(events.Close())

	join, err := json.Marshal(ServerCopy{Address: address, Password: "geheim"})
	must(err)
	for _, gate := range []func([]api.File) []api.File{Closed, Open} {
		next := gate([]api.File{first})[0]
		poll.Until(t, "the gate", func() error { return Resize(ctx, next, api.File{Content: string(join)}) })
		if err := client.Ping(ctx).Err(); (err == nil) != (next == first) || !Resizes(first.Content, next.Content) {
			t.Errorf("a client gets %v, or it needs a restart, with:\n%s", err, next.Content)
		}
	}

	for _, c := range []struct {
		policy string
		expiry time.Duration
		full   bool
	}{{"allkeys-lru", 0, false}, {"volatile-lru", time.Hour, false}, {"volatile-lru", 0, true}, {"", time.Hour, true}} {
		next := config(api.RedisSettings{Eviction: c.policy})
		if !Resizes(first.Content, next.Content) {
			t.Errorf("%+v needs a restart", c)
		}
		poll.Until(t, "the new settings", func() error { return Resize(ctx, next, api.File{Content: string(join)}) })
		must(client.Do(ctx, "FLUSHALL", "SYNC").Err()) // by default, Valkey frees the memory later
		var refused error
		for key := 0; key < 600 && refused == nil; key++ {
			refused = client.Set(ctx, fmt.Sprint(key), strings.Repeat("x", 16<<10), c.expiry).Err()
		}
		var info redis.Fields
		poll.Until(t, "its figures", func() (err error) { // Info gives up after a second
			info, err = redis.Info(ctx, address, Manager("geheim"))
			return err
		})
		if info.Full() != c.full || (refused != nil) != c.full {
			t.Errorf("%+v: full is %v with %d bytes, and the last write got %v", c, info.Full(), info.Used(), refused)
		}
	}
	if got, err := client.ConfigGet(ctx, api.RedisEvents).Result(); err != nil || got[api.RedisEvents] != "" {
		t.Errorf("the events stay on: %v, %v", got, err)
	}
}
