package controller

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/controller/controllertest"
	"devctl/internal/controller/state"
	"devctl/internal/controller/status"
	"devctl/internal/controller/store"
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

	con := &store.Store{Etcd: root, Mains: c.mains}
	poll.Until(t, "the status says that etcd is full", func() error {
		var st api.Status
		if err := status.AddEtcd(t.Context(), con, state.State{}, &st); err != nil {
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
	node, _ := c.join(controllertest.Node(api.RoleData, 1, 100))
	startAgent(t, c, controllertest.Node(api.RoleData, 1, 100), node)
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
			members, err := con.Members(t.Context())
			if err != nil {
				return err
			}
			for _, m := range members {
				if m.Name != stopped && (!m.Healthy || m.Size >= m.Quota/2) {
					return fmt.Errorf("etcd member %s is healthy: %v, its database has %d of %d bytes", m.Name, m.Healthy, m.Size, m.Quota)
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
