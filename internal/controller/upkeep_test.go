package controller

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sync/errgroup"

	"devctl/api"
	"devctl/internal/etcd/discovery"
	"devctl/internal/etcd/discovery/etcdtest"
	"devctl/test/poll"
	"devctl/test/size"
)

// TestFullEtcdIsRepaired fills the database before any controller leads, and again while one does. The controllers must
// repair it by themselves and report no node as gone.
func TestFullEtcdIsRepaired(t *testing.T) {
	size.Long(t, "it waits for the controllers' timers")
	t.Parallel()
	c := newCluster(t, 3, "--quota-backend-bytes=16777216")
	root := c.etcd(c.load("controller"))
	etcdtest.Fill(t, root)

	con := &controller{etcd: root, mains: c.mains}
	poll.Until(t, "the status says that etcd is full", func() error {
		var st api.Status
		if err := con.addEtcd(t.Context(), state{}, &st); err != nil {
			return err
		}
		if want := "etcd's database is full and rejects changes until the controllers have freed space"; !slices.Equal(st.Problems, []string{want}) || st.Healthy {
			return fmt.Errorf("healthy %v, problems %q", st.Healthy, st.Problems)
		}
		return nil
	})

	for i := range 3 {
		c.control(i+1, wholeRedis())
	}
	node, _ := c.join(testNode(api.RoleData, 1, 100))
	startAgent(t, c, testNode(api.RoleData, 1, 100), node)
	record := func() (created int64, err error) {
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		got, err := root.Get(ctx, discovery.NodeKey("data-1"))
		if err != nil || len(got.Kvs) != 1 {
			return 0, fmt.Errorf("there is no record of data-1: %w", err)
		}
		return got.Kvs[0].CreateRevision, nil
	}
	var before int64
	poll.Until(t, "the node has a record", func() (err error) {
		before, err = record()
		return err
	})

	fill := func(stopped string) {
		etcdtest.Fill(t, root)
		poll.Until(t, "etcd is repaired", func() error {
			members, err := con.members(t.Context())
			if err != nil {
				return err
			}
			for _, m := range members {
				if m.name != stopped && (!m.healthy || m.size >= m.quota/2) {
					return fmt.Errorf("etcd member %s is healthy: %v, its database has %d of %d bytes", m.name, m.healthy, m.size, m.quota)
				}
			}
			return nil
		})
	}
	fill("")
	if after, err := record(); err != nil || after != before {
		t.Errorf("the record of data-1 was gone in between: created at revision %d, before at %d (%v)", after, before, err)
	}
	c.members[2].Stop()
	eventuallyStatus(t, c.admin(), func(st api.Status) error {
		if st.Etcd.Healthy != 2 || st.Etcd.Leader == "" {
			return fmt.Errorf("etcd is %+v", st.Etcd)
		}
		return nil
	})
	fill("main-3")
}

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
		var members []member
		for i, text := range strings.Fields(tc.members) {
			m := member{id: uint64(i + 1), name: fmt.Sprintf("main-%d", i+1), quota: quota, answers: text != "-"}
			m.leader, m.full = strings.Contains(text, "l"), strings.Contains(text, "a")
			m.learner = text == "n"
			if strings.Contains(text, "f") {
				m.size = quota / 2
			}
			members = append(members, m)
		}
		if got, _ := fragmented(members); got.name != tc.want {
			t.Errorf("%s: next is %q, want %q", tc.members, got.name, tc.want)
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
	con := &controller{etcd: cli, log: slog.New(slog.DiscardHandler)}
	var unused map[clientv3.LeaseID]bool
	look := func() (left int) {
		t.Helper()
		if unused, err = con.revokeUnused(t.Context(), unused); err != nil {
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
