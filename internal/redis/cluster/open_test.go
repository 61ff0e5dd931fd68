package cluster

import (
	"fmt"
	"net"
	"strings"
	"testing"

	goredis "github.com/redis/go-redis/v9"

	"devctl/api"
	"devctl/internal/redis"
	"devctl/test/poll"
	"devctl/test/program"
)

// TestOpenCluster sends the requests of GIRS' client, which cannot log in. TestUsers shows that other clusters refuse them.
func TestOpenCluster(t *testing.T) {
	t.Parallel()
	network, ctx := program.Loopback(), t.Context()
	s := newServer(t, t.TempDir(), api.RedisSpec{MaxMemory: 16 << 20, NodeTimeoutMS: 2000, Open: true}, 1, "data-1", network+".1")
	s.start()
	if err := s.as(adminCreds).ClusterAddSlotsRange(ctx, 0, redis.SlotCount-1).Err(); err != nil {
		t.Fatal(err)
	}
	elsewhere := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(network + ".2")}} // Redis trusts 127.0.0.1
	c := goredis.NewClient(&goredis.Options{Addr: s.address, Protocol: 2, Dialer: elsewhere.DialContext})
	defer c.Close()
	poll.Until(t, "the cluster serves", func() error { return c.Set(ctx, "test_key-0", "000", 0).Err() })
	if _, err := s.monitor(); err != nil {
		t.Fatal(err)
	}

	const setting = "cluster-require-full-coverage"
	for _, tc := range []struct {
		got  fmt.Stringer
		want string
	}{
		{c.Do(ctx, "CLUSTER", "SLOTS"), strings.Replace(s.address, ":", " ", 1)},
		{c.ConfigGet(ctx, setting), setting + ":no"},
		{c.Get(ctx, "test_key-0"), "000"},
		{s.as(appCreds).Get(ctx, "test_key-0"), "000"},
		{c.ConfigSet(ctx, setting, "yes"), "NOPERM"},
		{c.FlushAll(ctx), "NOPERM"},
		{c.ClusterResetHard(ctx), "NOPERM"},
		{c.ACLList(ctx), "NOPERM"},
	} {
		if !strings.Contains(tc.got.String(), tc.want) {
			t.Errorf("%s, want %s", tc.got, tc.want)
		}
	}
	if Renews(defaultUser(true), defaultUser(false)) {
		t.Error("clients without a login keep their connections when the cluster closes")
	}
}
