package controller

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/base/version"
	"devctl/internal/controller/controllertest"
	"devctl/internal/controller/server"
	"devctl/internal/etcd/discovery"
	"devctl/internal/pki"
	"devctl/internal/planner"
)

// TestAgentOfTheFirstRelease follows the permissions of a worker from the first release's controllers to its replacement.
func TestAgentOfTheFirstRelease(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.control(1, wholeRedis()) // without a deployment, it changes no assignment
	c.authOn()
	id := controllertest.Node(api.RoleWorker, 1, 20)
	cert, _ := c.join(id)
	root, node := c.etcd(c.load("controller")), c.etcd(cert)
	l := c.registry()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	const observed = "/devctl/v1/observed/worker-1/"
	keep := func() { must(l.Tidy(t.Context(), map[string]int{})) }
	expect := func(when, want string) { // it deletes the keys that the node may write
		t.Helper()
		var got []string
		for _, key := range []string{observed + "assigned", observed + "leaving", observed + "coming", observed + "other", discovery.EndpointPrefix + "lease"} {
			if rights(t, node, key) == "rw" {
				got = append(got, key[strings.LastIndex(key, "/")+1:])
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s, the node may write %q, want %q", when, got, want)
		}
	}

	controllertest.PutJSON(t, root, discovery.AssignmentKey(id.Name, "assigned"), api.Assignment{Node: id.Name, Unit: "assigned"})
	for _, p := range []string{observed, discovery.EndpointPrefix} {
		_, err := root.RoleGrantPermission(t.Context(), "node-"+id.Name, p, clientv3.GetPrefixRangeEnd(p), clientv3.PermissionType(clientv3.PermReadWrite))
		must(err)
	}
	controllertest.PutJSON(t, node, observed+"leaving", api.UnitStatus{})
	keep()
	expect("while it is silent", "assigned leaving lease")

	old := api.NodeRecord{Identity: id, Version: "0.1.0"}
	controllertest.PutJSON(t, node, discovery.NodeKey(id.Name), old)
	keep()
	expect("after it has removed a unit", "assigned lease")

	s, err := l.Read(t.Context())
	must(err)
	s.Deployment, s.Nodes = &api.Deployment{}, []api.NodeRecord{old}
	must(l.Grant(t.Context(), &s, []planner.Operation{{Kind: planner.Put, Assignment: api.Assignment{Node: id.Name, Unit: "coming"}}}))
	expect("before it gets a unit", "assigned coming lease")

	c.join(id)
	expect("after a new machine has joined", "")

	csr, _, err := pki.NewRequest(id.Name)
	must(err)
	got, err := c.do(request{
		method: http.MethodPost, path: api.PathJoin, from: id.Address, body: api.JoinRequest{Identity: id, CSR: csr},
		cert: c.issue("bootstrap-worker", server.OrgBootstrap), header: map[string]string{api.VersionHeader: "0.1.0"},
	})
	if must(err); got.status != http.StatusOK || got.header.Get(api.VersionHeader) != "0.1.0" || api.VersionOf(got.header) != version.Version {
		t.Errorf("an old agent joins: %+v", got)
	}
	expect("after an old machine has joined", "assigned")

	controllertest.PutJSON(t, node, discovery.NodeKey(id.Name), api.NodeRecord{Identity: id, Version: "0.1.0", Memory: 1 << 30})
	keep()
	expect("with an agent of the second release", "")
}

// TestKeysOfANewerFormat checks that a controller neither reads such keys nor leads.
func TestKeysOfANewerFormat(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.control(1, wholeRedis())
	c.authOn()
	root := c.etcd(c.load("controller"))
	if got := controllertest.Get(t, root, api.FormatKey); got != fmt.Sprint(version.KeysFormat) {
		t.Errorf("the leader has stored the format %q", got)
	}
	controllertest.PutJSON(t, root, api.FormatKey, 99)
	got, err := c.do(request{method: http.MethodGet, path: api.PathStatus, cert: c.issue("admin", server.OrgAdmin)})
	if err != nil || got.status != http.StatusServiceUnavailable || !strings.Contains(got.body, "main-1 is too old: the stack's data in etcd has format 99") {
		t.Errorf("status: %+v, %v", got, err)
	}
	next := connect(Config{}, c.registry().Store, c.ca)
	err = next.lead(t.Context(), discovery.Term{Holds: clientv3.Compare(clientv3.Version(api.FormatKey), ">", 0)})
	if _, newer := errors.AsType[*version.NewerError](err); !newer || controllertest.Get(t, root, api.FormatKey) != "99" {
		t.Errorf("lead: %v", err)
	}
}
