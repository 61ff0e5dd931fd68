package deploy

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
)

func TestCheckoutFollowsWhatRuns(t *testing.T) {
	t.Parallel()
	s := newSharedStack(t)
	from := func(name, query string) *http.Request {
		r := request("")
		r.URL.RawQuery = "app=shop&" + query
		r.Header.Set(api.CallerHeader, name+" on laptop, devctl deploy")
		return r
	}
	commit := func(digit string) api.Commit { return api.Commit{Hash: strings.Repeat(digit, 40)} }
	deploy := func(name, digit, image, secrets string) {
		hash := commit(digit).Hash
		now := s.of("shop")
		req := api.ServicesRequest{Services: []api.Service{{Name: "shop-web", Image: image, Instances: 1}}, Base: now.Base()}
		r := from(name, "head="+hash+"&checkout=head%3D"+hash+secrets)
		s.must(s.h.putServices(httptest.NewRecorder(), r, req, now))
		s.work("shop")
	}
	expect := func(when string, want api.Checkout) {
		t.Helper()
		got, err := s.h.assignedFor(from("alice", ""))
		s.must(err)
		if diff := cmp.Diff(want, got.Checkout); diff != "" {
			t.Errorf("%s (-want +got):\n%s", when, diff)
		}
	}

	deploy("alice", "1", "image:1", "&variables=.env.prod")
	expect("after an own deployment", api.Checkout{Commit: commit("1"), VariableFiles: []string{".env.prod"}})

	deploy("bob", "2", "image:2", "&secret=TOKEN@1800000000")
	secrets := map[string]time.Time{"TOKEN": time.Unix(1_800_000_000, 0)}
	expect("after a colleague's", api.Checkout{Commit: commit("2"), Secrets: secrets, Colleague: "bob on laptop"})

	deploy("bob", "3", "image:2", "&secret=TOKEN@1800000000")
	now := s.of("shop")
	restart := api.ControlRequest{Action: api.Restart, Services: []string{"shop-web"}, Base: now.Base()}
	s.must(s.h.postControl(httptest.NewRecorder(), from("carol", ""), restart, now))
	expect("after a commit that changes no service, and a restart",
		api.Checkout{Commit: commit("3"), Secrets: secrets, Colleague: "bob on laptop"})

	now = s.of("shop")
	s.must(s.h.postRollback(httptest.NewRecorder(), from("alice", ""), api.RollbackRequest{Number: 1, Base: now.Base()}, now))
	expect("after a rollback", api.Checkout{Commit: commit("1"), Secrets: secrets})

	project, err := s.h.assignedFor(request(""))
	s.must(err)
	if project.Checkout.Commit.Hash != "" || len(project.Checkout.Secrets) > 0 {
		t.Errorf("the project has the app's checkout: %+v", project.Checkout)
	}
}
