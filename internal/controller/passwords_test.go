package controller

import (
	"context"
	"errors"
	"maps"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/internal/controller/controllertest"
	"devctl/internal/etcd/discovery"
	"devctl/internal/redis"
	topology "devctl/internal/redis/cluster"
	"devctl/test/poll"
)

// TestPasswordsOverlap replaces passwords of a running stack. Each new one is valid on all members of the Redis Cluster before anything
// uses it, and the old one ends later.
func TestPasswordsOverlap(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	whole := wholeRedis()
	c.control(1, func(ctx context.Context, spec api.RedisSpec, members []topology.Member, creds redis.Credentials, confirm func(context.Context) error) (api.RedisStatus, []string, error) {
		creds.Password = testSecrets[api.SecretRedisAdmin] // the real Redis accepts both
		return whole(ctx, spec, members, creds, confirm)
	})
	cli := c.admin()
	events := c.events(cli)
	d := controllertest.Deployment(2, 3)
	agents := startAgents(t, c, d.Nodes)
	if _, err := cli.Deploy(t.Context(), api.DeployRequest{Deployment: d, Secrets: testSecrets}); err != nil {
		t.Fatal(err)
	}
	eventuallyStatus(t, cli, settled)

	root := c.etcd(c.load("controller"))
	secret := func(name string) string { return controllertest.Get(t, root, discovery.SecretKey(name)) }
	valid := func() map[string][]string {
		t.Helper()
		now, err := cli.Assignments(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		return now.Passwords
	}
	// One member does not take over its new files.
	agents["data-2"].mu.Lock()
	agents["data-2"].broken = map[string]string{"redis-1.service": "busy", "redis-2.service": "busy", "redis-3.service": "busy"}
	agents["data-2"].mu.Unlock()
	next := maps.Clone(testSecrets)
	next[api.SecretRedisApp], next[api.SecretRedisAdmin], next[api.SecretStats] = "new app", "new admin", "new stats"
	none := 0
	if _, err := cli.Deploy(t.Context(), api.DeployRequest{Deployment: d, Secrets: next, Keep: &none}); err != nil {
		t.Fatal(err)
	}
	waitEvent(t, events, ".service on data-2 failed: busy")
	if app, admin := secret(api.SecretRedisApp), secret(api.SecretRedisAdmin); app != "app" || admin != "geheim" {
		t.Errorf("before all members accept them, %q and %q are in use", app, admin)
	}
	if got := secret(api.SecretStats); got != "new stats" { // no member of Redis has to accept it
		t.Errorf("the stats page accepts %q", got)
	}
	want := map[string][]string{
		api.SecretRedisApp:   {api.HashOf("app"), api.HashOf("new app")},
		api.SecretRedisAdmin: {api.HashOf("geheim"), api.HashOf("new admin")},
	}
	if diff := cmp.Diff(want, valid()); diff != "" {
		t.Errorf("valid passwords (-want +got):\n%s", diff)
	}
	if st, err := cli.Status(t.Context()); err != nil || st.Settled {
		t.Errorf("settled before the passwords are in use: %v, %v", st.Settled, err)
	}

	agents["data-2"].mu.Lock()
	agents["data-2"].broken = map[string]string{}
	agents["data-2"].mu.Unlock()
	assigned, err := discovery.List(t.Context(), root, discovery.AssignmentsOf("data-2"))
	if err != nil {
		t.Fatal(err)
	}
	units, err := discovery.ParseAssignments(assigned.Values)
	if err != nil {
		t.Fatal(err)
	}
	agents["data-2"].apply(units)
	eventuallyStatus(t, cli, settled)
	if app, admin := secret(api.SecretRedisApp), secret(api.SecretRedisAdmin); app != "new app" || admin != "new admin" {
		t.Errorf("%q and %q are in use", app, admin)
	}
	// The clients' old password was to end at once. The stack's own users need some time.
	poll.Until(t, "the old password of clients ends", func() error {
		if diff := cmp.Diff(map[string][]string{api.SecretRedisAdmin: want[api.SecretRedisAdmin]}, valid()); diff != "" {
			return errors.New(diff)
		}
		return nil
	})
	eventuallyStatus(t, cli, settled)
}
