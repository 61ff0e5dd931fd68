package controller

import (
	"context"
	"encoding/json"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.etcd.io/etcd/api/v3/authpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/controller/controllertest"
	"devctl/internal/controller/nodeauth"
	"devctl/internal/etcd/discovery"
	"devctl/test/poll"
)

// TestLaterMainIsKnown has a leader that was configured with one main node. The second one must create its own user.
func TestLaterMainIsKnown(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.control(1, wholeRedis())
	c.authOn()
	c.control(2, wholeRedis())
	later := c.etcd(c.issue("main-2", "devctl:main"))
	poll.Until(t, "the second controller may write", func() error {
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		_, err := later.Put(ctx, discovery.NodeKey("main-2"), "{}")
		return err
	})
}

// TestUsersOfNodesThatAreGone checks that users stay if their node lives, is in the deployment, or never joined. The
// user of a deleted node is removed with all its permissions. A node that was only away gets its user back.
func TestUsersOfNodesThatAreGone(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	stop := c.control(1, wholeRedis())
	c.authOn()
	root := c.etcd(c.load("controller"))
	put := func(key string, value any) {
		t.Helper()
		text, err := json.Marshal(value)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := root.Put(t.Context(), key, string(text)); err != nil {
			t.Fatal(err)
		}
	}
	put(discovery.DeploymentKey, controllertest.ElasticDeployment())
	alive := api.Identity{Stack: controllertest.Stack, Name: "worker-0aaaaaaa", Role: api.RoleWorker, Zone: "a", Address: "127.0.0.31"}
	gone := api.Identity{Stack: controllertest.Stack, Name: "worker-0bbbbbbb", Role: api.RoleWorker, Zone: "a", Address: "127.0.0.32"}
	former := controllertest.Node(api.RoleData, 9, 100) // of an earlier deployment
	for _, id := range []api.Identity{alive, gone, controllertest.Node(api.RoleData, 1, 100), former} {
		if _, answer := c.join(id); answer.status != 200 {
			t.Fatalf("%s cannot join: %s", id.Name, answer.body)
		}
	}
	stop()
	put(discovery.NodeKey(alive.Name), api.NodeRecord{Identity: alive})
	if _, err := root.UserAdd(t.Context(), "somebody", "x"); err != nil {
		t.Fatal(err)
	}

	// An older controller has let the worker join.
	if _, err := root.RoleRevokePermission(t.Context(), "node-"+alive.Name, discovery.PlacementKey, clientv3.GetPrefixRangeEnd(discovery.PlacementKey)); err != nil {
		t.Fatal(err)
	}

	l := c.registry()
	absences := map[string]int{}
	users := func() []string {
		t.Helper()
		got, err := root.UserList(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		return slices.Sorted(slices.Values(got.Users))
	}
	everybody := []string{"data-1", "data-9", "main-1", "root", "somebody", alive.Name, gone.Name}
	for range nodeauth.Grace - 1 {
		if err := l.Tidy(t.Context(), absences); err != nil {
			t.Fatal(err)
		}
	}
	if d := cmp.Diff(everybody, users()); d != "" {
		t.Fatalf("users within the time of grace (-want +got):\n%s", d)
	}
	if err := l.Tidy(t.Context(), absences); err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff([]string{"data-1", "main-1", "root", "somebody", alive.Name}, users()); d != "" {
		t.Errorf("users afterwards (-want +got):\n%s", d)
	}
	if role, err := root.RoleGet(t.Context(), "node-"+alive.Name); err != nil || !slices.ContainsFunc(role.Perm, func(p *authpb.Permission) bool { return string(p.Key) == discovery.PlacementKey }) {
		t.Errorf("the worker may still not read where Redis is: %v, %v", role, err)
	}
	roles, err := root.RoleList(t.Context())
	if err != nil || slices.Contains(roles.Roles, "node-"+gone.Name) || !slices.Contains(roles.Roles, "node-"+alive.Name) {
		t.Errorf("roles afterwards are %v, %v", roles, err)
	}

	c.apis = nil
	c.control(1, wholeRedis())
	back, _ := c.join(gone)
	if got := rights(t, c.etcd(back), discovery.NodeKey(gone.Name)); got != "rw" {
		t.Errorf("a node that is back has %q on its record", got)
	}
}
