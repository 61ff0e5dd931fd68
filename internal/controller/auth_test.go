package controller

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/api/facts"
	"devctl/internal/controller/controllertest"
	"devctl/internal/controller/nodeauth"
	"devctl/internal/controller/server"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds/redis/rediscluster"
	"devctl/internal/pki"
	"devctl/test/poll"
)

func hasKey(cli *clientv3.Client, key string) error {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	resp, err := cli.Get(ctx, key)
	if err == nil && len(resp.Kvs) == 0 {
		err = fmt.Errorf("there is no %s", key)
	}
	return err
}

// authOn waits until etcd requires authentication.
func (c *cluster) authOn() {
	c.t.Helper()
	root := c.etcd(c.load("controller"))
	poll.Until(c.t, "etcd asks who one is", func() error {
		ctx, cancel := context.WithTimeout(c.t.Context(), 2*time.Second)
		defer cancel()
		st, err := root.AuthStatus(ctx)
		if err == nil && !st.Enabled {
			err = errors.New("etcd's authentication is off")
		}
		return err
	})
}

// TestWhoMayDoWhatInEtcd tries to read and write every kind of key with every kind of certificate.
func TestWhoMayDoWhatInEtcd(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.control(1, wholeRedis())
	worker, _ := c.join(controllertest.Node(api.RoleWorker, 1, 20))
	data, _ := c.join(controllertest.Node(api.RoleData, 1, 100))
	c.authOn()
	holders := []string{"root", "worker-1", "data-1", "main-1"}
	clients := map[string]*clientv3.Client{
		"root": c.etcd(c.load("controller")), "worker-1": c.etcd(worker), "data-1": c.etcd(data),
		"main-1": c.etcd(c.issue("main-1", "devctl:main")),
	}
	// These are the permissions of each holder, in the order of holders: r, w, rw, or - for none.
	keys := []struct {
		key  string
		want [4]string
	}{
		{discovery.NodeKey("worker-1"), [4]string{"rw", "rw", "-", "-"}},
		{discovery.NodeKey("worker-10"), [4]string{"rw", "r", "-", "-"}},
		{discovery.NodeKey("data-1"), [4]string{"rw", "r", "rw", "-"}},
		{discovery.NodeKey("main-1"), [4]string{"rw", "r", "-", "rw"}},
		{discovery.AssignmentKey("worker-1", "haproxy.service"), [4]string{"rw", "r", "-", "-"}},
		{discovery.AssignmentKey("data-1", "redis-1.service"), [4]string{"rw", "-", "r", "-"}},
		{discovery.SharedKey("0a"), [4]string{"rw", "r", "r", "-"}},
		{discovery.DeploymentKey, [4]string{"rw", "-", "-", "-"}},
		{discovery.PlacementKey, [4]string{"rw", "r", "-", "-"}},
		{discovery.ElectionKey + "/1", [4]string{"rw", "-", "-", "-"}},
		{discovery.EndpointKey, [4]string{"rw", "rw", "-", "-"}},
		{discovery.EndpointPrefix + "1", [4]string{"rw", "r", "-", "-"}},
		{discovery.EventsPrefix + "0000000000000001", [4]string{"rw", "-", "-", "-"}},
		{discovery.ToldKey, [4]string{"rw", "-", "-", "-"}},
		{rediscluster.Key.String(), [4]string{"rw", "-", "-", "-"}},
		{discovery.SecretKey(api.SecretRedisAdmin), [4]string{"rw", "-", "r", "-"}},
		{discovery.SecretKey(api.SecretRedisApp), [4]string{"rw", "-", "r", "-"}},
		{discovery.SecretKey(api.SecretRedisReplication), [4]string{"rw", "-", "r", "-"}},
		{discovery.SecretKey(api.SecretRedisCheck), [4]string{"rw", "r", "r", "-"}},
		{discovery.SecretKey(api.SecretStats), [4]string{"rw", "r", "-", "-"}},
		{discovery.SecretKey(facts.DigitalOceanToken), [4]string{"rw", "r", "-", "-"}},
		{discovery.SecretKey(api.InstancePrefix + "db"), [4]string{"rw", "r", "-", "-"}},
		{"/elsewhere", [4]string{"rw", "-", "-", "-"}},
	}
	for _, k := range keys {
		for i, holder := range holders {
			got := rights(t, clients[holder], k.key)
			if got != k.want[i] {
				t.Errorf("%s has %s on %s, want %s", holder, got, k.key, k.want[i])
			}
		}
	}
	for _, holder := range holders[1:] {
		ctx, cancel := context.WithTimeout(t.Context(), poll.Limit)
		if _, err := clients[holder].UserAddWithOptions(ctx, "evil", "", &clientv3.UserAddOptions{NoPassword: true}); !errors.Is(err, rpctypes.ErrPermissionDenied) {
			t.Errorf("%s adds a user: %v", holder, err)
		}
		if _, err := clients[holder].AuthDisable(ctx); !errors.Is(err, rpctypes.ErrPermissionDenied) {
			t.Errorf("%s turns authentication off: %v", holder, err)
		}
		if _, err := clients[holder].Get(ctx, "/", clientv3.WithPrefix()); !errors.Is(err, rpctypes.ErrPermissionDenied) {
			t.Errorf("%s reads everything: %v", holder, err)
		}
		cancel()
	}
}

// rights returns which permissions the client has for a key.
func rights(t *testing.T, cli *clientv3.Client, key string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), poll.Limit)
	defer cancel()
	out := ""
	_, err := cli.Get(ctx, key)
	switch {
	case err == nil:
		out += "r"
	case !errors.Is(err, rpctypes.ErrPermissionDenied):
		t.Errorf("read %s: %v", key, err)
	}
	_, err = cli.Delete(ctx, key)
	switch {
	case err == nil:
		out += "w"
	case !errors.Is(err, rpctypes.ErrPermissionDenied):
		t.Errorf("write %s: %v", key, err)
	}
	if out == "" {
		return "-"
	}
	return out
}

// TestStrangersGetNothingFromEtcd tries certificates of the stack that are not a user, another stack's certificates,
// and none.
func TestStrangersGetNothingFromEtcd(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.control(1, wholeRedis())
	c.authOn()
	other, err := pki.NewAuthority(controllertest.Stack, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	foreign, err := other.Issue(pki.Profile{CommonName: nodeauth.RootUser, Organization: "devctl:controller", Client: true}, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	strangers := map[string]*clientv3.Client{
		"admin":               c.etcd(c.issue("admin", server.OrgAdmin)),
		"bootstrap":           c.etcd(c.issue("bootstrap-data", server.OrgBootstrap)),
		"a node never joined": c.etcd(c.issue("data-9", "devctl:data")),
		"another stack's":     c.etcd(foreign),
	}
	none := c.clientTLS(foreign)
	none.Certificates, none.GetClientCertificate = nil, nil
	anonymous, err := discovery.Dial(c.endpoints, none)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = anonymous.Close() })
	strangers["nobody"] = anonymous
	for name, cli := range strangers {
		for _, key := range []string{discovery.DeploymentKey, discovery.NodeKey("data-9"), discovery.SecretKey(api.SecretRedisApp)} {
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
			if _, err := cli.Get(ctx, key); err == nil {
				t.Errorf("%s reads %s", name, key)
			}
			if _, err := cli.Put(ctx, key, "x"); err == nil {
				t.Errorf("%s writes %s", name, key)
			}
			cancel()
		}
	}
}

// TestAuthIsRepaired checks that the next leader adds missing grants, removes extra ones, and keeps correct ones.
func TestAuthIsRepaired(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	stop := c.control(1, wholeRedis())
	c.authOn()
	stop()
	root := c.etcd(c.load("controller"))
	con := c.registry()
	if _, err := root.RoleGrantPermission(t.Context(), "node-main-1", discovery.DeploymentKey, "", clientv3.PermissionType(clientv3.PermReadWrite)); err != nil {
		t.Fatal(err)
	}
	if _, err := root.RoleRevokePermission(t.Context(), "node-main-1", discovery.NodeKey("main-1"), ""); err != nil {
		t.Fatal(err)
	}
	if err := con.Bootstrap(t.Context()); err != nil {
		t.Fatal(err)
	}
	main1 := c.etcd(c.issue("main-1", "devctl:main"))
	if got := rights(t, main1, discovery.DeploymentKey); got != "-" {
		t.Errorf("main-1 still has %s on the deployment", got)
	}
	if got := rights(t, main1, discovery.NodeKey("main-1")); got != "rw" {
		t.Errorf("main-1 has %s on its record", got)
	}
	before, err := root.AuthStatus(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if err := con.Bootstrap(t.Context()); err != nil {
		t.Fatal(err)
	}
	after, err := root.AuthStatus(t.Context())
	if err != nil || after.AuthRevision != before.AuthRevision {
		t.Errorf("nothing was wrong, and yet the revision of users and roles went from %d to %d (%v)", before.AuthRevision, after.AuthRevision, err)
	}
}
