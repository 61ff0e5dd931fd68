package controller

import (
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/controller/controllertest"
	"devctl/internal/controller/server"
	"devctl/internal/pki"
	"devctl/test/poll"
)

// TestWhoMayUseTheAPI tries every kind of certificate on every path.
func TestWhoMayUseTheAPI(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.control(1, wholeRedis())
	worker := controllertest.Node(api.RoleWorker, 1, 20)
	node, _ := c.join(worker)
	paths := []struct {
		method, path string
		body         any
	}{
		{http.MethodPost, api.PathJoin, api.JoinRequest{Identity: worker}},
		{http.MethodPut, api.PathDeployment, api.DeployRequest{Deployment: controllertest.Deployment(2, 3), Secrets: testSecrets}},
		{http.MethodGet, api.PathAssignments, nil},
		{http.MethodGet, api.PathStatus, nil},
		{http.MethodGet, api.PathEvents, nil},
		{http.MethodGet, api.PathHealth, nil},
		{http.MethodGet, api.PathSnapshot, nil},
		{http.MethodPut, api.PathWorkers, api.WorkersRequest{Count: 3}},
	}
	// These are the statuses that the holders get on the paths, in that order. 400 and 409 mean that authorisation has
	// passed.
	holders := map[string]struct {
		cert pki.Pair
		want [8]int
	}{
		"admin":      {c.issue("admin", server.OrgAdmin), [8]int{403, 200, 200, 200, 200, 200, 200, 409}},
		"bootstrap":  {c.issue("bootstrap-worker", server.OrgBootstrap), [8]int{400, 403, 403, 403, 403, 403, 403, 403}},
		"worker":     {node, [8]int{403, 403, 403, 403, 403, 403, 403, 403}},
		"data":       {c.issue("data-1", "devctl:data"), [8]int{403, 403, 403, 403, 403, 403, 403, 403}},
		"main":       {c.issue("main-1", "devctl:main"), [8]int{403, 403, 403, 403, 403, 403, 403, 403}},
		"controller": {c.load("controller"), [8]int{403, 403, 403, 403, 403, 403, 403, 403}},
		"etcd":       {c.load("etcd"), [8]int{403, 403, 403, 403, 403, 403, 403, 403}},
		"unknown":    {c.issue("admin", "devctl:admins"), [8]int{403, 403, 403, 403, 403, 403, 403, 403}},
	}
	for holder, h := range holders {
		for i, p := range paths {
			got, err := c.do(request{method: p.method, path: p.path, body: p.body, cert: h.cert, from: worker.Address})
			if err != nil {
				t.Errorf("%s, %s: %v", holder, p.path, err)
				continue
			}
			if got.status != h.want[i] {
				t.Errorf("%s gets %d on %s, want %d: %s", holder, got.status, p.path, h.want[i], got.body)
			}
			if got.status == 403 && !strings.Contains(got.body, `"error":"the certificate of`) {
				t.Errorf("%s is refused on %s with %s", holder, p.path, got.body)
			}
		}
	}

	other, err := pki.NewAuthority("other", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	foreign, err := other.Issue(pki.Profile{CommonName: "admin", Organization: server.OrgAdmin, Client: true}, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	for holder, cert := range map[string]pki.Pair{"nobody": {}, "another stack's admin": foreign} {
		for _, p := range paths {
			if got, err := c.do(request{method: p.method, path: p.path, body: p.body, cert: cert}); err == nil {
				t.Errorf("%s gets %d on %s", holder, got.status, p.path)
			}
		}
	}
}

func TestBadRequests(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.control(1, wholeRedis())
	admin := c.issue("admin", server.OrgAdmin)
	valid := api.DeployRequest{Deployment: controllertest.Deployment(2, 3), Secrets: testSecrets}
	change := func(f func(*api.DeployRequest)) api.DeployRequest {
		r := valid
		f(&r)
		return r
	}
	cases := map[string]struct {
		request
		status int
		want   string
	}{
		"unknown path":  {request{method: "GET", path: "/v1/secrets"}, 404, "there is no /v1/secrets"},
		"wrong method":  {request{method: "DELETE", path: api.PathDeployment}, 405, "/v1/deployment takes PUT, not DELETE"},
		"content type":  {request{method: "PUT", path: api.PathDeployment, body: "x", header: map[string]string{"Content-Type": "text/plain"}}, 415, `takes application/json, not \"text/plain\"`},
		"no JSON":       {request{method: "PUT", path: api.PathDeployment, body: "x"}, 400, "cannot read the request: invalid character 'x'"},
		"unknown field": {request{method: "PUT", path: api.PathDeployment, body: `{"deploymint":{}}`}, 400, `unknown field \"deploymint\"`},
		"two values":    {request{method: "PUT", path: api.PathDeployment, body: `{} {}`}, 400, "unexpected data after the JSON value"},
		"too large":     {request{method: "PUT", path: api.PathDeployment, body: `{"secrets":{"a":"` + strings.Repeat("a", server.MaxBody) + `"}}`}, 413, "the request has more than 4194304 bytes"},
		"other version": {request{method: "GET", path: api.PathStatus, header: map[string]string{api.VersionHeader: "99.0.0"}}, 426, "Upgrade the controller"},
		"old devctl":    {request{method: "GET", path: api.PathStatus, header: map[string]string{api.ReleaseHeader: "0.7.0"}}, 426, "is too old"},
		"no version":    {request{method: "GET", path: api.PathStatus, header: map[string]string{api.VersionHeader: ""}}, 400, "devctl says no version"},
		"bad number":    {request{method: "GET", path: api.PathEvents + "?after=soon"}, 400, `after=\"soon\" is not a sequence number`},
		"other stack": {request{method: "PUT", path: api.PathDeployment, body: change(func(r *api.DeployRequest) { r.Deployment.Stack = "beta" })},
			400, `the deployment is for stack \"beta\", but this is stack \"test\"`},
		"no nodes": {request{method: "PUT", path: api.PathDeployment, body: change(func(r *api.DeployRequest) { r.Deployment.Nodes = nil })},
			400, "the deployment has no nodes"},
		"a node twice": {request{method: "PUT", path: api.PathDeployment, body: change(func(r *api.DeployRequest) {
			r.Deployment.Nodes = []api.Identity{controllertest.Node(api.RoleData, 1, 100), controllertest.Node(api.RoleData, 1, 100)}
		})}, 400, `the deployment contains node \"data-1\" twice`},
		"a secret's name": {request{method: "PUT", path: api.PathDeployment, body: change(func(r *api.DeployRequest) { r.Secrets = map[string]string{"../deployment": "x"} })},
			400, `invalid secret name \"../deployment\"`},
	}
	for name, tc := range cases {
		tc.cert = admin
		got, err := c.do(tc.request)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if got.status != tc.status || !strings.Contains(got.body, tc.want) {
			t.Errorf("%s gets %d %s, want %d with %s", name, got.status, got.body, tc.status, tc.want)
		}
		if got.header.Get(api.VersionHeader) == "" || got.header.Get("Content-Type") != "application/json" {
			t.Errorf("%s gets the header %v", name, got.header)
		}
	}
}

// TestQuestionForUnknownFields checks what a newer devctl relies on. The controller names an unknown field before it refuses the
// missing name of the stack, and the question deploys nothing.
func TestQuestionForUnknownFields(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.control(1, wholeRedis())
	cli := c.admin()
	if _, err := cli.Assignments(t.Context()); err != nil { // this waits for the controller
		t.Fatal(err)
	}
	if field := cli.UnknownField(t.Context(), controllertest.Deployment(2, 3)); field != "" {
		t.Errorf("the controller does not know %q", field)
	}
	if now, err := cli.Assignments(t.Context()); err != nil || now.Deployment != nil {
		t.Errorf("after the question, the deployment is %+v: %v", now.Deployment, err)
	}
	got, err := c.do(request{method: "PUT", path: api.PathDeployment, cert: c.issue("admin", server.OrgAdmin), body: `{"deployment":{"services":[{"gpus":1}]}}`})
	refusal := &api.Error{Status: got.status}
	if err := errors.Join(err, json.Unmarshal([]byte(got.body), refusal)); err != nil || api.RefusedField(refusal) != "gpus" {
		t.Errorf("the answer to an unknown field is %d %s: %v", got.status, got.body, err)
	}
}

// TestDeploymentThatWouldLoseData checks that the controller rejects the whole deployment.
func TestDeploymentThatWouldLoseData(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.control(1, wholeRedis())
	cli := c.admin()
	d := controllertest.Deployment(2, 3)
	if _, err := cli.Deploy(t.Context(), api.DeployRequest{Deployment: d, Secrets: testSecrets}); err != nil {
		t.Fatal(err)
	}
	events := c.events(cli)
	waitEvent(t, events, "redis-1.service on data-1 starts")
	d.Redis.Shards = 0
	_, err := cli.Deploy(t.Context(), api.DeployRequest{Deployment: d, Secrets: map[string]string{api.SecretStats: "new"}})
	if err == nil || !strings.Contains(err.Error(), "cannot deploy: the number of Redis shards cannot change from 3 to 0") {
		t.Errorf("deploying gives %v", err)
	}
	root := c.etcd(c.load("controller"))
	if secret := controllertest.Get(t, root, "/devctl/v1/secrets/"+api.SecretStats); secret != "stats" {
		t.Errorf("the secret of the refused deployment was stored: %q", secret)
	}
}

func TestJoin(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.control(1, wholeRedis())
	node := func(role api.Role, n, base int, change func(*api.Identity)) api.Identity {
		id := controllertest.Node(role, n, base)
		if change != nil {
			change(&id)
		}
		return id
	}
	csr := func(name string) string {
		text, _, err := pki.NewRequest(name)
		if err != nil {
			t.Fatal(err)
		}
		return text
	}
	alive, _ := c.join(controllertest.Node(api.RoleData, 7, 100))
	startAgent(t, c, controllertest.Node(api.RoleData, 7, 100), alive)
	poll.Until(t, "data-7 is there", func() error { return hasKey(c.etcd(c.load("controller")), "/devctl/v1/nodes/data-7") })
	if _, err := c.admin().Deploy(t.Context(), api.DeployRequest{Deployment: controllertest.Deployment(2, 3), Secrets: testSecrets}); err != nil {
		t.Fatal(err)
	}
	cases := map[string]struct {
		id     api.Identity
		from   string // if not the requested address
		holder string // if not that of the role
		csr    string // if not that of the name
		status int
		want   string
	}{
		"expected":       {id: node(api.RoleWorker, 1, 20, nil), status: 200},
		"again":          {id: node(api.RoleWorker, 1, 20, nil), status: 200},
		"not yet listed": {id: node(api.RoleData, 4, 100, nil), status: 200},
		"other stack":    {id: node(api.RoleWorker, 1, 20, func(i *api.Identity) { i.Stack = "beta" }), status: 403, want: `of stack \"beta\"`},
		"main":           {id: node(api.RoleMain, 2, 10, nil), holder: "bootstrap-main", status: 403, want: "main nodes create their own certificates"},
		"other role":     {id: node(api.RoleData, 1, 100, nil), holder: "bootstrap-worker", status: 403, want: `the certificate of \"bootstrap-worker\" is not for nodes of role \"data\"`},
		"root":           {id: node(api.RoleWorker, 1, 20, func(i *api.Identity) { i.Name = "root" }), status: 403, want: `\"root\" is not a valid name for role \"worker\"`},
		"other address":  {id: node(api.RoleWorker, 1, 20, nil), from: "127.0.0.99", status: 403, want: "worker-1 sent its request from 127.0.0.99, but asks for a certificate for 127.0.0.21"},
		"no address":     {id: node(api.RoleWorker, 1, 20, func(i *api.Identity) { i.Address = "here" }), from: "127.0.0.21", status: 403, want: `\"here\" is not an IPv4 address`},
		"another's name": {id: node(api.RoleWorker, 2, 20, func(i *api.Identity) { i.Address = "127.0.0.77" }), status: 409, want: "the deployment has worker-2 at 127.0.0.22, not at 127.0.0.77"},
		"another's address": {id: node(api.RoleWorker, 3, 20, func(i *api.Identity) { i.Address = "127.0.0.101" }), status: 409,
			want: "the deployment has data-1 at 127.0.0.101, not worker-3"},
		"a live node's name": {id: node(api.RoleData, 7, 100, func(i *api.Identity) { i.Address = "127.0.0.78" }), status: 409, want: "data-7 is alive at 127.0.0.107"},
		"a live node's address": {id: node(api.RoleData, 8, 100, func(i *api.Identity) { i.Address = "127.0.0.107" }), status: 409,
			want: "data-7 is alive at 127.0.0.107; data-8 cannot be there too"},
		"request of another": {id: node(api.RoleWorker, 1, 20, nil), csr: csr("worker-2"), status: 400, want: `certificate request is of \"worker-2\", want \"worker-1\"`},
		"no request":         {id: node(api.RoleWorker, 1, 20, nil), csr: "hello", status: 400, want: "no PEM block"},
	}
	for name, tc := range cases {
		holder := tc.holder
		if holder == "" {
			holder = "bootstrap-" + string(tc.id.Role)
		}
		from := tc.from
		if from == "" {
			from = tc.id.Address
		}
		text := tc.csr
		if text == "" {
			text = csr(tc.id.Name)
		}
		got, err := c.do(request{method: "POST", path: api.PathJoin, from: from, cert: c.issue(holder, server.OrgBootstrap), body: api.JoinRequest{Identity: tc.id, CSR: text}})
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if got.status != tc.status || !strings.Contains(got.body, tc.want) {
			t.Errorf("%s gets %d %s, want %d with %s", name, got.status, got.body, tc.status, tc.want)
		}
	}
}

// TestOldSecretsGo checks that the controllers delete the secrets of services that nothing uses any more.
func TestOldSecretsGo(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.control(1, wholeRedis())
	d := controllertest.Deployment(2, 3)
	d.Services = []api.Service{{Name: "web", Environment: map[string]string{"TOKEN": "${secret:app-web-TOKEN-2}"}}}
	secrets := maps.Clone(testSecrets)
	secrets["app-web-TOKEN-1"], secrets["app-web-TOKEN-2"] = "old", "new"
	if _, err := c.admin().Deploy(t.Context(), api.DeployRequest{Deployment: d, Secrets: secrets}); err != nil {
		t.Fatal(err)
	}
	root := c.etcd(c.load("controller"))
	if secret := controllertest.Get(t, root, "/devctl/v1/secrets/app-web-TOKEN-2"); secret != "new" {
		t.Errorf("the secret of the service is %q", secret)
	}
	if secret := controllertest.Get(t, root, "/devctl/v1/secrets/"+api.SecretRedisAdmin); secret != testSecrets[api.SecretRedisAdmin] {
		t.Errorf("the secret of Redis is %q", secret)
	}
	if err := hasKey(root, "/devctl/v1/secrets/app-web-TOKEN-1"); err == nil {
		t.Error("the old secret is still there")
	}
}
