package agent

import (
	"context"
	"encoding/json"
	"log/slog"
	"net/netip"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"devctl/api"
	"devctl/internal/etcd/discovery"
	"devctl/internal/etcd/discovery/etcdtest"
)

// TestFollowPlacement starts before the first placement. Later, a restore of etcd removes it for a moment.
func TestFollowPlacement(t *testing.T) {
	t.Parallel()
	cli := etcdtest.Dial(t, etcdtest.Start(t))
	ctx, cancel := context.WithCancel(t.Context())
	got, done := make(chan *api.Placement), make(chan error, 1)
	go func() {
		done <- followPlacement(ctx, cli, slog.New(slog.DiscardHandler), func(p *api.Placement) {
			select {
			case got <- p:
			case <-ctx.Done():
			}
		})
	}()
	put := func(want api.Placement) {
		t.Helper()
		text, err := json.Marshal(want)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := cli.Put(ctx, discovery.PlacementKey, string(text)); err != nil {
			t.Fatal(err)
		}
		for p := <-got; !cmp.Equal(&want, p, cmpopts.EquateComparable(netip.AddrPort{})); p = <-got { // the last one may be repeated
			if p == nil {
				t.Fatal("the last placement was forgotten")
			}
		}
	}
	put(api.Placement{Redis: []api.RedisPlace{{Node: "data-1", Shard: 1, Address: netip.MustParseAddrPort("198.18.0.101:7101")}}, Balancers: []string{"worker-1"}})
	if _, err := cli.Delete(ctx, discovery.PlacementKey); err != nil {
		t.Fatal(err)
	}
	put(api.Placement{Balancers: []string{"worker-2"}})
	cancel()
	<-done
}
