package discovery_test

import (
	"context"
	"errors"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/internal/base/version"
	"devctl/internal/etcd/discovery"
	"devctl/internal/etcd/discovery/etcdtest"
	"devctl/test/poll"
)

// TestLeadAfterOlder has a candidate behind a leader. It only ends the term of an older version, and only in an upgraded stack.
func TestLeadAfterOlder(t *testing.T) {
	t.Parallel()
	m := etcdtest.Start(t)
	root := etcdtest.Dial(t, m)
	for _, c := range []struct {
		leader       string
		led, deposed bool // led: this version has led
	}{
		{leader: "/1@" + version.Last},
		{leader: "/2@" + version.Last, led: true, deposed: true},
		{leader: "/5@" + version.Version, led: true},
		{leader: "/6@99.0.0", led: true},
	} {
		if c.led {
			poll.Until(t, "this version leads", func() error {
				return discovery.Lead(t.Context(), root, "main-3", func(context.Context, discovery.Term) error { return nil })
			})
		}
		key := discovery.ElectionKey + c.leader
		poll.Until(t, "the first one leads", func() error {
			lease, err := root.Grant(t.Context(), 600)
			if err == nil {
				_, err = root.Put(t.Context(), key, "main-1", clientv3.WithLease(lease.ID))
			}
			return err
		})

		cli := etcdtest.Dial(t, m)
		ctx, giveUp := context.WithCancel(t.Context())
		cli.Watcher = deaf{cli.Watcher, giveUp} // as soon as it waits
		err := discovery.Lead(ctx, cli, "main-2", func(context.Context, discovery.Term) error { return nil })
		if !errors.Is(err, context.Canceled) {
			t.Fatalf("%+v: %v", c, err)
		}
		if left, err := root.Delete(t.Context(), key); err != nil || (left.Deleted == 0) != c.deposed {
			t.Errorf("%+v: deleting the leader's key gave %v, %v", c, left, err)
		}
	}
}
