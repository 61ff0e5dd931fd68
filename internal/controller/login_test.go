package controller

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/controller/controllertest"
	"devctl/internal/etcd/discovery"
	"devctl/internal/sso"
	"devctl/test/poll"
)

// TestLogin follows sessions from their links to the list that the workers read.
func TestLogin(t *testing.T) {
	t.Parallel()
	c, ctx := newCluster(t, 1), t.Context()
	c.control(1, wholeRedis())
	admin, alice, bob := c.admin(), c.grant("alice", api.Viewer), c.grant("bob", api.Operator)
	if _, err := admin.LoginLink(ctx, api.LinkRequest{Name: "bob"}); !controllertest.Refused(err, http.StatusConflict, "no service of the stack needs a login") {
		t.Errorf("a link without a login: %v", err)
	}
	d := controllertest.Deployment(1, 3)
	d.Services = []api.Service{{Name: "wiki", Image: "wiki:1", Instances: 1, Sites: []api.Site{{Host: "wiki.test"}}, Auth: &api.Auth{Groups: []string{"operator"}},
		Ports: []api.ServicePort{{Target: 80, Published: 8000}}}}
	if _, err := admin.Deploy(ctx, api.DeployRequest{Deployment: d, Secrets: testSecrets}); !controllertest.Refused(err, http.StatusConflict, "does not protect the published port 8000") {
		t.Errorf("a port around the login: %v", err)
	}
	d.Services[0].Ports[0].Published = 0
	if _, err := admin.Deploy(ctx, api.DeployRequest{Deployment: d, Secrets: testSecrets}); err != nil {
		t.Fatal(err)
	}
	etcd := c.etcd(c.load("controller"))
	secret := func(name string) string {
		value, _, _, _ := discovery.GetRaw(ctx, etcd, discovery.SecretKey(name))
		return string(value)
	}
	published := func(sessions int) {
		t.Helper()
		poll.Until(t, "the workers can read the sessions", func() error {
			if lines := strings.Fields(secret(sso.SecretSessions)); len(lines) != sessions+1 {
				return fmt.Errorf("they are %q, want %d and the future ones", lines, sessions)
			}
			return nil
		})
	}
	published(0)
	for _, tc := range []struct {
		by     *api.Client
		req    api.LinkRequest
		status int
		want   string
	}{
		{alice, api.LinkRequest{Name: "bob"}, http.StatusForbidden, "only an admin can create a link for another user"},
		{alice, api.LinkRequest{Name: "alice"}, http.StatusConflict, "no service admits alice"},
		{admin, api.LinkRequest{Name: "carol"}, http.StatusNotFound, `"carol" has no access`},
		{bob, api.LinkRequest{Name: "bob", Host: "other.test"}, http.StatusBadRequest, "use one of wiki.test"},
	} {
		if _, err := tc.by.LoginLink(ctx, tc.req); !controllertest.Refused(err, tc.status, tc.want) {
			t.Errorf("%+v: %v, want %s", tc.req, err, tc.want)
		}
	}
	// signIn sends one link of bob several times at once.
	signIn := func(by *api.Client) {
		t.Helper()
		link, err := by.LoginLink(ctx, api.LinkRequest{Name: "bob"})
		if err != nil {
			t.Fatal(err)
		}
		results := make(chan int)
		for range 3 {
			go func() {
				req, _ := http.NewRequestWithContext(ctx, http.MethodPost, strings.Replace(link.URL, "https://wiki.test", c.login, 1), nil)
				req.Host = "wiki.test"
				resp, err := c.asProxy().RoundTrip(req)
				if err != nil {
					results <- 0
					return
				}
				resp.Body.Close()
				results <- resp.StatusCode
			}()
		}
		if got := slices.Sorted(slices.Values([]int{<-results, <-results, <-results})); !slices.Equal(got, []int{303, 410, 410}) {
			t.Fatalf("the answers are %v, want one login", got)
		}
		published(1)
	}

	signIn(bob)
	if _, err := bob.Logout(ctx, api.LogoutRequest{All: true}); !controllertest.Refused(err, http.StatusForbidden, "needs the role admin") {
		t.Errorf("an operator signs all users out: %v", err)
	}
	for _, req := range []api.LogoutRequest{{Name: "Bob"}, {All: true}} {
		key := secret(sso.SecretKey)
		if ended, err := admin.Logout(ctx, req); err != nil || ended.Sessions != 1 || (secret(sso.SecretKey) != key) != req.All {
			t.Errorf("%+v: %+v, %v; only a logout of all users must replace the key", req, ended, err)
		}
		published(0)
		signIn(admin)
	}
	if err := admin.Revoke(ctx, "bob", false); err != nil {
		t.Fatal(err)
	}
	published(0)
}
