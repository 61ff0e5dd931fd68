package deploy

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/controller/history"
)

func TestReleasesHaveTheirSource(t *testing.T) {
	t.Parallel()
	s := newSharedStack(t)
	first, second := strings.Repeat("1", 40), strings.Repeat("2", 40)
	from := func(name, query string) *http.Request {
		r := request("")
		r.URL.RawQuery = "app=shop&" + query
		r.Header.Set(api.CallerHeader, name+" on laptop, devctl deploy")
		return r
	}
	deploy := func(r *http.Request, image string) {
		now := s.of("shop")
		req := api.ServicesRequest{Services: []api.Service{{Name: "shop-web", Image: image, Instances: 1}}, Base: now.Base()}
		s.must(s.h.putServices(httptest.NewRecorder(), r, req, now))
	}

	deploy(from("alice", "head="+first), "image:1")
	s.work("shop")

	deploy(from("bob", "dirty=true&head="+second), "image:2")
	now := s.of("shop")
	stop := api.ControlRequest{Action: api.Stop, Services: []string{"shop-web"}, Base: now.Base()}
	s.must(s.h.postControl(httptest.NewRecorder(), from("carol", ""), stop, now))
	s.work("shop")

	now = s.of("shop")
	s.must(s.h.postRollback(httptest.NewRecorder(), from("carol", ""), api.RollbackRequest{Number: 1, Base: now.Base()}, now))
	s.work("shop")

	deploy(from("alice", "head=main"), "image:3")
	s.work("shop")

	_, _, err := history.Add(t.Context(), s.term, s.of("shop"), []api.Service{version1("shop-unrequested")})
	s.must(err)

	releases, err := history.Stored(t.Context(), s.h.Store, "shop")
	s.must(err)
	want := []api.Source{
		{Caller: "alice on laptop", Commit: api.Commit{Hash: first}},
		{Caller: "bob on laptop", Commit: api.Commit{Hash: second, Dirty: true}},
		{Caller: "carol on laptop", Commit: api.Commit{Hash: first}, RollbackTo: 1},
		{Caller: "alice on laptop"},
		{},
	}
	if diff := cmp.Diff(want, lists.Map(releases, func(r history.Release) api.Source { return r.Source })); diff != "" {
		t.Errorf("sources (-want +got):\n%s", diff)
	}

	var events []string
	for _, change := range s.of("").Changes {
		text, _, _ := strings.Cut(string(change.Value), " requested by ")
		events = append(events, text)
	}
	wantEvents := []string{
		"deploy of web",
		"deploy of shop-web from commit 11111111",
		"deploy of shop-web from commit 22222222-dirty",
		"stop of shop-web",
		"rollback of shop-web to release 1",
		"deploy of shop-web",
	}
	if diff := cmp.Diff(wantEvents, events); diff != "" {
		t.Errorf("events (-want +got):\n%s", diff)
	}
}
