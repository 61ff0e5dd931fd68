package controller

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/console"
	"devctl/internal/controller/controllertest"
	"devctl/test/poll"
)

// fetch returns the answer to a GET, also as text.
func fetch[T any](t *testing.T, cli *api.Client, uri string) (value T, text string) {
	t.Helper()
	resp, err := cli.Relay(t.Context(), http.MethodGet, uri, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	raw, _ := io.ReadAll(resp.Body)
	if err := json.Unmarshal(raw, &value); err != nil {
		t.Fatalf("%s: %v in %s", uri, err, raw)
	}
	return value, string(raw)
}

// asProxy returns a client that verifies the controllers, and has no certificate.
func (c *cluster) asProxy() http.RoundTripper {
	config := c.clientTLS(c.ca)
	config.Certificates = nil
	return &http.Transport{TLSClientConfig: config, DisableKeepAlives: true}
}

// visit sends a request as a worker's proxy does, with headers that claim another user.
func (c *cluster) visit(method, url, body string, cookies []*http.Cookie) *http.Response {
	c.t.Helper()
	req, err := http.NewRequestWithContext(c.t.Context(), method, url, strings.NewReader(body))
	if err != nil {
		c.t.Fatal(err)
	}
	req.Host, req.Header = "console.test", http.Header{
		console.Header: {"none"}, "Content-Type": {"application/json"},
		"X-Forwarded-User": {"bob"}, "X-Forwarded-Groups": {"admin"}, api.CallerHeader: {"another user"},
	}
	for _, cookie := range cookies {
		req.AddCookie(cookie)
	}
	stay := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	resp, err := (&http.Client{Transport: c.asProxy(), Timeout: poll.Limit, CheckRedirect: stay}).Do(req)
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { resp.Body.Close() })
	return resp
}

func TestConsoleHost(t *testing.T) {
	t.Parallel()
	c, ctx := newCluster(t, 1), t.Context()
	c.control(1, wholeRedis())
	admin, d := c.admin(), controllertest.Deployment(1, 3)
	want := func(user []*http.Cookie, request, body string, status int, text string) {
		t.Helper()
		method, path, _ := strings.Cut(request, " ")
		resp := c.visit(method, c.console+path, body, user)
		if got, _ := io.ReadAll(resp.Body); resp.StatusCode != status || !strings.Contains(string(got), text) {
			t.Errorf("%s: %s %s, want %d %s", request, resp.Status, got, status, text)
		}
	}
	want(nil, "GET /v1/status", "", 404, "no console")
	d.Settings = map[string]json.RawMessage{api.SettingConsoleHost: []byte(`"console.test"`)}
	for text, s := range map[string]api.Service{
		"as devctl:console.host does":   {Sites: []api.Site{{Host: "console.test", Path: "/app"}}},
		"the host of the console needs": {Ports: []api.ServicePort{{Target: 80, Published: 443}}},
	} {
		s.Name, s.Image, s.Instances = "web", "web:1", 1
		d.Services = []api.Service{s}
		if _, err := admin.Deploy(ctx, api.DeployRequest{Deployment: d, Secrets: testSecrets}); !controllertest.Refused(err, http.StatusConflict, text) {
			t.Errorf("%+v: %v, want %s", s, err, text)
		}
	}
	d.Services = nil
	startAgents(t, c, d.Nodes)
	if _, err := admin.Deploy(ctx, api.DeployRequest{Deployment: d, Secrets: testSecrets}); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "a stack without services has a proxy", func() error {
		now, err := admin.Assignments(ctx)
		if !slices.ContainsFunc(now.Assignments, func(a api.Assignment) bool { return strings.Contains(fmt.Sprint(a.Files), "console.test/") }) {
			return fmt.Errorf("no assignment has the host: %v", err)
		}
		return nil
	})
	signIn := func(name string, role api.AccessRole) []*http.Cookie {
		link, err := c.grant(name, role).LoginLink(ctx, api.LinkRequest{Name: name})
		if err != nil {
			t.Fatal(err)
		}
		return c.visit(http.MethodPost, strings.Replace(link.URL, "https://console.test", c.login, 1), "", nil).Cookies()
	}
	alice, bob := signIn("alice", api.Viewer), signIn("bob", api.Admin)
	const drain = `{"node":"worker-1"}`
	want(nil, "GET /v1/status", "", 401, "not signed in")
	want([]*http.Cookie{{Name: bob[0].Name, Value: bob[0].Value + "AAAA"}}, "GET /session", "", 401, "not signed in")
	want(alice, "GET /session", "", 200, `"user":"alice","role":"viewer"`)
	want(alice, "GET /v1/status", "", 200, "https://console.test")
	want(alice, "GET /v1/redis", "", 403, "needs the role operator")
	want(alice, "PUT /v1/drain", drain, 403, "alice has the role viewer")
	want(bob, "GET /v1/snapshot", "", 403, "does not offer")
	want(bob, "PUT /v1/drain", drain, 200, "moving")
	want(alice, "GET /v1/inventory", "", 200, `"drained":["worker-1"]`)

	events := bufio.NewScanner(c.visit(http.MethodGet, c.console+api.PathEvents, "", bob).Body)
	for !strings.Contains(events.Text(), "drain of worker-1 started by bob (console at console.test)") {
		if !events.Scan() {
			t.Fatalf("no event names the user: %v", events.Err())
		}
	}
	if err := admin.Revoke(ctx, "bob", false); err != nil {
		t.Fatal(err)
	}
	want(bob, "GET /v1/status", "", 401, "not signed in")
	for events.Scan() {
	}
	if err := events.Err(); err != nil {
		t.Errorf("the stream outlasts its user's access: %v", err)
	}
}

func TestViewersSeeNoSecrets(t *testing.T) {
	t.Parallel()
	c, ctx := newCluster(t, 1), t.Context()
	c.control(1, wholeRedis())
	admin, viewer, d := c.admin(), c.grant("alice", api.Viewer), controllertest.Deployment(1, 3)
	startAgents(t, c, d.Nodes)
	for n := 1; n <= 2; n++ {
		hidden := fmt.Sprint("hidden-", n)
		d.Services = []api.Service{{
			Name: "web", Image: fmt.Sprint("web:", n), Instances: 1, Volumes: []api.Volume{{Name: "data", Target: "/data"}},
			Command: []string{hidden}, Environment: map[string]string{"TOKEN": hidden, "SAME": "hidden-0"}, Labels: map[string]string{"a": hidden},
		}}
		if _, err := admin.Deploy(ctx, api.DeployRequest{Deployment: d, Secrets: testSecrets}); err != nil {
			t.Fatal(err)
		}
		poll.Until(t, "it is a release", func() error {
			if h, err := viewer.Releases(ctx); len(h.Releases) != n {
				return fmt.Errorf("the history is %+v: %v", h, err)
			}
			return nil
		})
	}
	server, err := admin.CreateRedis(ctx, api.RedisServerRequest{Name: "cache", Memory: 8 << 20})
	if err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]string{
		api.PathHistory:    `"details":["command","environment: TOKEN","image: web:1 → web:2","labels"]`,
		api.PathInventory:  `{"name":"data","node":"worker-1","services":["web"]}`,
		api.PathRedisList:  `"name":"cache"`,
		api.PathBackupList: `[]`,
		api.PathStatus:     `"name":"web"`,
	} {
		_, text := fetch[json.RawMessage](t, viewer, path)
		has := func(part string) bool { return strings.Contains(text, part) }
		if !has(want) || slices.ContainsFunc([]string{"hidden-", server.Password, server.Hash, `"manager"`}, has) {
			t.Errorf("%s must have %s and no secret: %s", path, want, text)
		}
	}
	history, _ := fetch[api.History](t, viewer, api.PathHistory)
	if back := fmt.Sprint(history.Releases[0].RollbackChanges); !strings.Contains(back, "image: web:2 → web:1") {
		t.Errorf("a rollback would make the changes %s", back)
	}
	for query, status := range map[string]int{
		"": 400, "service=web&unit=a": 400, "service=web&lines=1001": 400, "service=db": 404, "node=x": 404,
	} {
		if _, err := viewer.Relay(ctx, http.MethodGet, api.PathJournal+"?"+query, nil); !controllertest.Refused(err, status, "") {
			t.Errorf("the journal for %q: %v, want %d", query, err, status)
		}
	}
}
