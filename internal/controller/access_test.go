package controller

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/controller/controllertest"
	"devctl/internal/controller/nodeauth"
	"devctl/internal/pki"
	"devctl/test/poll"
)

// grant gives a user access, and returns the user's client.
func (c *cluster) grant(name string, role api.AccessRole) *api.Client {
	c.t.Helper()
	csr, key, err := pki.NewRequest(api.UserPrefix + name)
	if err != nil {
		c.t.Fatal(err)
	}
	granted, err := c.admin().Grant(c.t.Context(), api.AccessRequest{Name: name, Role: role, Seconds: 3600, CSR: csr})
	if err != nil {
		c.t.Fatal(err)
	}
	cli := api.NewClient(c.apis, c.clientTLS(pki.Pair{Cert: granted.Certificate, Key: key}))
	c.t.Cleanup(cli.Close)
	return cli
}

// TestUsersHaveRoles gives users access, and takes it away again while they use it.
func TestUsersHaveRoles(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.control(1, wholeRedis())
	admin := c.admin()
	viewer, operator, boss := c.grant("alice", api.Viewer), c.grant("bob", api.Operator), c.grant("carol", api.Admin)

	if st, err := viewer.Status(t.Context()); err != nil || strings.Contains(strings.Join(st.Problems, "\n"), "certificate") {
		t.Errorf("a user's short access counts as a problem of the stack: %q, %v", st.Problems, err)
	}
	status := func(cli *api.Client) error { _, err := cli.Status(t.Context()); return err }
	servers := func(cli *api.Client) error { _, err := cli.RedisServers(t.Context(), ""); return err }
	access := func(cli *api.Client) error { _, err := cli.Access(t.Context()); return err }
	grant := func(cli *api.Client) error {
		_, err := cli.Grant(t.Context(), api.AccessRequest{Name: "carol", Role: api.Admin, Seconds: 3600})
		return err
	}
	for _, tc := range []struct {
		who  string
		cli  *api.Client
		call func(*api.Client) error
		want string
	}{
		{"a viewer", viewer, status, ""},
		{"a viewer", viewer, servers, "alice has the role viewer, but this needs the role operator"},
		{"a viewer", viewer, access, "needs the role admin"},
		{"an operator", operator, status, ""},
		{"an operator", operator, servers, ""},
		{"an operator", operator, access, "needs the role admin"},
		{"an admin", boss, access, ""},
		{"an admin", boss, grant, "only somebody with the stack's state"},
	} {
		if err := tc.call(tc.cli); tc.want == "" && err != nil || tc.want != "" && (err == nil || !strings.Contains(err.Error(), tc.want)) {
			t.Errorf("%s gets %v, want %q", tc.who, err, tc.want)
		}
	}
	if all, err := admin.Access(t.Context()); err != nil || len(all) != 3 || all[0].Name != "alice" || all[0].Role != api.Viewer {
		t.Errorf("access is %+v: %v", all, err)
	}

	waitEvent(t, c.events(admin), "access as viewer granted to alice by admin")

	// Alice follows the events when her access ends.
	following := make(chan error, 1)
	go func() { following <- viewer.Events(t.Context(), 0, func(api.Event) error { return nil }) }()
	if err := admin.Revoke(t.Context(), "alice", false); err != nil {
		t.Fatal(err)
	}
	if err := <-following; err == nil || !strings.Contains(err.Error(), `the access of "alice" was revoked or replaced`) {
		t.Errorf("the stream ended with %v", err)
	}
	if err := status(viewer); err == nil || !strings.Contains(err.Error(), "was revoked") {
		t.Errorf("after the end of her access, alice gets %v", err)
	}
	if err := admin.Revoke(t.Context(), "alice", false); err == nil || !strings.Contains(err.Error(), `"alice" has no access`) {
		t.Errorf("revoked again: %v", err)
	}
	c.grant("bob", api.Viewer)
	if err := status(operator); err == nil {
		t.Error("a replaced certificate still works")
	}
}

// TestBadAccessRequests checks that no name or time gives more than it should.
func TestBadAccessRequests(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.control(1, wholeRedis())
	admin := c.admin()
	for want, req := range map[string]api.AccessRequest{
		`\"Root\" is not a name`:          {Name: "Root", Role: api.Viewer, Seconds: 3600},
		`there is no role \"boss\"`:       {Name: "alice", Role: "boss", Seconds: 3600},
		"access cannot last 0s":           {Name: "alice", Role: api.Viewer},
		`is of \"root\", want \"user:`:    {Name: "alice", Role: api.Viewer, Seconds: 3600},
		"access cannot last 10000h0m0s: ": {Name: "alice", Role: api.Viewer, Seconds: 36_000_000},
	} {
		csr, _, err := pki.NewRequest(nodeauth.RootUser)
		if err != nil {
			t.Fatal(err)
		}
		req.CSR = csr
		want = strings.ReplaceAll(want, `\"`, `"`)
		if _, err := admin.Grant(t.Context(), req); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v gets %v, want %q", req, err, want)
		}
	}
}

// TestLogsOfANode reads the journal of a node through its agent.
func TestLogsOfANode(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.control(1, wholeRedis())
	admin := c.admin()
	worker := controllertest.Node(api.RoleWorker, 1, 20)
	read := func() (string, error) {
		var text strings.Builder
		err := admin.Logs(t.Context(), api.LogsRequest{Node: worker.Name, Units: []string{"x.service"}, Lines: 3}, &text)
		return text.String(), err
	}
	if _, err := read(); err == nil || !strings.Contains(err.Error(), `"worker-1" sends no heartbeats`) {
		t.Errorf("the journal of a missing node: %v", err)
	}
	cert, _ := c.join(worker)
	startAgent(t, c, worker, cert)
	poll.Until(t, "nobody listens on the worker", func() error {
		if _, err := read(); err == nil || !strings.Contains(err.Error(), "the agent of worker-1 does not send its journal") {
			return fmt.Errorf("the answer is %v", err)
		}
		return nil
	})

	l, err := net.Listen("tcp", net.JoinHostPort(worker.Address, strconv.Itoa(api.AgentPort)))
	if err != nil {
		t.Fatal(err)
	}
	srv := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		req, err := api.ParseLogsRequest(r)
		if err != nil || r.TLS.PeerCertificates[0].Subject.Organization[0] != "devctl:controller" {
			http.Error(w, "refused", http.StatusForbidden)
			return
		}
		_, _ = io.WriteString(w, strings.Join(req.Journalctl()[4:], " "))
	}))
	srv.Listener.Close()
	srv.Listener = l
	if srv.TLS, err = pki.ServerTLS(c.ca.Cert, cert); err != nil {
		t.Fatal(err)
	}
	srv.StartTLS()
	defer srv.Close()
	if text, err := read(); err != nil || text != "--lines=3 --unit=x.service" {
		t.Errorf("the journal is %q: %v", text, err)
	}
}
