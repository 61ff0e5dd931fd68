package sso

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"devctl/api"
)

// TestGuardWithAPort checks that only the handlers' own service gets the cookie, and only from users who have signed in.
func TestGuardWithAPort(t *testing.T) {
	t.Parallel()
	own := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		p, valid := View{Key: testKey}.pass(r)
		fmt.Fprintf(w, "the pass of %s is valid: %v", p.Name, valid)
	}))
	defer own.Close()
	site := testSite()
	site.Guards = append(site.Guards, Guard{Service: "open", Hosts: []string{"open.test"}, Port: instance("", own).Port})
	l := newLab(t, site)
	l.newUser().next("https://open.test/")
	u := l.signedIn("alice", api.Viewer)
	u.get("https://open.test/").want(200, "the pass of alice is valid: true")
	u.get("https://open.test"+LogoutPath).want(200, "This signs alice out")
	u.get("https://ci.test/").want(200, "0 bytes\nX-Forwarded-Groups") // a cookie would come first
}
