package controller

import (
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/controller/controllertest"
	"devctl/internal/controller/nodeauth"
	"devctl/internal/etcd/discovery"
	"devctl/internal/etcd/etcdmember"
	"devctl/internal/pki"
	"devctl/test/poll"
)

// TestRevokedNode revokes the certificate of a worker that watches a key through the gate in front of etcd.
func TestRevokedNode(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.control(1, wholeRedis())
	c.authOn()
	admin, root := c.admin(), c.etcd(c.load("controller"))
	if _, err := admin.Deploy(t.Context(), api.DeployRequest{Deployment: controllertest.Deployment(2, 3), Secrets: testSecrets}); err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	gate := etcdmember.Gate{Member: strings.TrimPrefix(c.endpoints[0], "https://"), Log: slog.New(slog.DiscardHandler)}
	go func() { _ = gate.Serve(t.Context(), l) }()
	go func() { _ = discovery.FollowRevoked(t.Context(), root, slog.New(slog.DiscardHandler), gate.HangUp) }()
	dial := func(cert pki.Pair) *clientv3.Client {
		t.Helper()
		cli, err := discovery.Dial([]string{"https://" + l.Addr().String()}, c.clientTLS(cert))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = cli.Close() })
		return cli
	}
	worker := controllertest.Node(api.RoleWorker, 1, 20)
	key := discovery.SecretKey(api.SecretStats)
	read := func(cli *clientv3.Client) error { _, err := cli.Get(t.Context(), key); return err }

	stolen, _ := c.join(worker)
	thief := dial(stolen)
	if err := read(thief); err != nil {
		t.Fatal(err)
	}
	watch := thief.Watch(t.Context(), key, clientv3.WithCreatedNotify())
	if first := <-watch; !first.Created || first.Err() != nil {
		t.Fatalf("the watch begins with %+v", first)
	}
	if err := admin.Revoke(t.Context(), worker.Name, false); err != nil {
		t.Fatal(err)
	}
	for resp := range watch {
		if len(resp.Events) > 0 {
			t.Errorf("the open watch still shows %v", resp.Events)
		}
	}
	if err := read(thief); err == nil {
		t.Error("etcd accepts a revoked certificate")
	}
	if _, got := c.join(worker); got.status != http.StatusForbidden || !strings.Contains(got.body, "the access of worker-1 was revoked") {
		t.Errorf("the node joins again: %d %s", got.status, got.body)
	}

	if err := admin.Revoke(t.Context(), worker.Name, true); err != nil {
		t.Fatal(err)
	}
	fresh, got := c.join(worker)
	if got.status != http.StatusOK {
		t.Fatalf("the new machine cannot join: %d %s", got.status, got.body)
	}
	if err := read(dial(fresh)); err != nil {
		t.Errorf("the new machine cannot use etcd: %v", err)
	}
	if err := read(thief); err == nil {
		t.Error("the stolen certificate works again")
	}
	poll.Until(t, "another node can join", func() error {
		cert, _ := c.join(controllertest.Node(api.RoleWorker, 2, 20))
		return read(dial(cert))
	})
	for name, want := range map[string]string{"main-1": "main nodes have the CA's key", "worker-77": `there is no node "worker-77"`} {
		if err := admin.Revoke(t.Context(), name, false); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("revoking %s gives %v, want %q", name, err, want)
		}
	}
}

// TestRevokedElasticWorker revokes a worker that sends no heartbeat, and has joined under two names.
func TestRevokedElasticWorker(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.control(1, wholeRedis())
	c.authOn()
	admin := c.admin()
	if _, err := admin.Deploy(t.Context(), api.DeployRequest{Deployment: controllertest.ElasticDeployment(), Secrets: testSecrets}); err != nil {
		t.Fatal(err)
	}
	join := func(name, address string) (pki.Pair, answer) {
		return c.join(api.Identity{Stack: controllertest.Stack, Name: name, Role: api.RoleWorker, Zone: "a", Address: address})
	}
	clients := map[string]*clientv3.Client{}
	for name, address := range map[string]string{"worker-0aaaaaaa": "127.0.0.31", "worker-0bbbbbbb": "127.0.0.31", "worker-0ccccccc": "127.0.0.32"} {
		cert, _ := join(name, address)
		clients[name] = c.etcd(cert)
	}
	if _, got := join("worker-0ccccccc", "127.0.0.31"); got.status != http.StatusConflict {
		t.Errorf("it joins under the name of a silent worker: %d %s", got.status, got.body)
	}
	for n := 1; n <= nodeauth.MaxNames; n++ {
		if _, got := join(fmt.Sprintf("worker-0ccccc%02x", n), "127.0.0.32"); (got.status == http.StatusTooManyRequests) != (n == nodeauth.MaxNames) {
			t.Errorf("it joins under %d more names: %d %s", n, got.status, got.body)
		}
	}
	if err := admin.Revoke(t.Context(), "worker-0aaaaaaa", false); err != nil {
		t.Fatal(err)
	}
	for name, cli := range clients {
		if _, err := cli.Get(t.Context(), discovery.SecretKey(api.SecretStats)); (err == nil) != (name == "worker-0ccccccc") {
			t.Errorf("%s gets %v", name, err)
		}
	}
	if _, got := join("worker-0bbbbbbb", "127.0.0.31"); got.status != http.StatusForbidden {
		t.Errorf("it joins again: %d %s", got.status, got.body)
	}
}
