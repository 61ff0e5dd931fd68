package etcdmaintenance

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sync/errgroup"

	"devctl/internal/controller/store"
	"devctl/internal/etcd/discovery"
	"devctl/internal/etcd/discovery/etcdtest"
)

func TestFragmented(t *testing.T) {
	t.Parallel()
	const quota = 1 << 30
	// The state of each member: l leads, f has much free space, a is at the limit, n is a learner, - does not respond.
	for _, tc := range []struct{ members, want string }{
		{"l  x x", ""},
		{"l xf x", "main-2"},
		{"lf xf xf", "main-2"},
		{"lf x x", "main-1"},
		{"lf", "main-1"},
		{"l xf -", ""},
		{"l xf n", ""},
		{"l xf", ""}, // the third was removed, and its successor does not exist yet
		{"la xf -", "main-2"},
	} {
		var members []store.Member
		for i, text := range strings.Fields(tc.members) {
			m := store.Member{ID: uint64(i + 1), Name: fmt.Sprintf("main-%d", i+1), Quota: quota, Answers: text != "-"}
			m.Leader, m.Full = strings.Contains(text, "l"), strings.Contains(text, "a")
			m.Learner = text == "n"
			if strings.Contains(text, "f") {
				m.Size = quota / 2
			}
			members = append(members, m)
		}
		if got, _ := fragmented(members, 3); got.Name != tc.want {
			t.Errorf("%s: next is %q, want %q", tc.members, got.Name, tc.want)
		}
	}
}

// TestUnusedLeasesAreRevoked has a node that has granted itself many leases. Leases with a key and new leases must
// stay.
func TestUnusedLeasesAreRevoked(t *testing.T) {
	t.Parallel()
	m := etcdtest.Start(t)
	cli := etcdtest.Dial(t, m)
	grant := func(n int) {
		t.Helper()
		var g errgroup.Group
		g.SetLimit(64)
		for range n {
			g.Go(func() error {
				_, err := cli.Grant(t.Context(), 1e9)
				return err
			})
		}
		if err := g.Wait(); err != nil {
			t.Fatal(err)
		}
	}
	used, err := cli.Grant(t.Context(), 1e9)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := cli.Put(t.Context(), discovery.NodeKey("data-1"), "{}", clientv3.WithLease(used.ID)); err != nil {
		t.Fatal(err)
	}
	con := &store.Store{Etcd: cli, Log: slog.New(slog.DiscardHandler)}
	var unused map[clientv3.LeaseID]bool
	look := func() (left int) {
		t.Helper()
		if unused, err = revokeUnused(t.Context(), con, unused); err != nil {
			t.Fatal(err)
		}
		leases, err := cli.Leases(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if !slices.ContainsFunc(leases.Leases, func(l clientv3.LeaseStatus) bool { return l.ID == used.ID }) {
			t.Fatal("the lease that a key has is gone")
		}
		return len(leases.Leases)
	}
	grant(leasesKept - 1)
	if left := look() + look(); left != 2*leasesKept {
		t.Errorf("leases are revoked although there are few")
	}
	grant(10)
	if left := look(); left != leasesKept+10 {
		t.Errorf("%d leases are left after the first look, want all", left)
	}
	grant(5)
	if left := look(); left != 1+5 {
		t.Errorf("%d leases are left, want the one in use and 5 new ones", left)
	}
}
