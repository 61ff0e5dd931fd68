package deploy

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/images"
	"devctl/internal/base/lists"
	"devctl/internal/controller/controllertest"
	"devctl/internal/controller/history"
	"devctl/internal/controller/server"
	"devctl/internal/controller/state"
	"devctl/internal/controller/store"
	"devctl/internal/etcd/discovery"
)

// sharedStack has the owner's web, and the apps shop and wiki.
type sharedStack struct {
	*testing.T
	h    API
	term *store.Term
}

func newSharedStack(t *testing.T) sharedStack {
	s := sharedStack{T: t, term: controllertest.Lead(t)}
	s.h.Store = s.term.Store
	s.h.Self.Stack = controllertest.Stack
	s.must(s.putWhole(request(""), []string{"shop", "wiki"}, version1("web")))
	return s
}

func version1(name string) api.Service {
	return api.Service{Name: name, Image: "image:1", Instances: 1}
}

func request(app string) *http.Request {
	r := httptest.NewRequest(http.MethodPut, "/", nil)
	api.SetVersion(r.Header)
	r.Header.Set(api.AppHeader, app)
	return r
}

func (s sharedStack) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s sharedStack) putWhole(r *http.Request, apps []string, services ...api.Service) error {
	d := controllertest.Deployment(2, 3)
	d.Apps.Names, d.Services = apps, services
	return s.h.putDeployment(httptest.NewRecorder(), r, api.DeployRequest{Deployment: d})
}

func (s sharedStack) of(app string) state.State { return controllertest.ReadState(s.T, s.term).Of(app) }

// put deploys the services of an app that has seen base, on a controller that has read now.
func (s sharedStack) put(now state.State, base string, services ...api.Service) error {
	w := httptest.NewRecorder()
	if err := s.h.putServices(w, request(now.App()), api.ServicesRequest{Services: services, Base: base}, now); err != nil {
		return err
	}
	var answer api.DeployResponse
	if s.must(json.NewDecoder(w.Body).Decode(&answer)); answer.Revision != s.of(now.App()).Base() {
		return fmt.Errorf("the answer has the revision %s, which the status will not have", answer.Revision)
	}
	return nil
}

func (s sharedStack) expect(want string) {
	s.Helper()
	names := lists.Map(s.of("").Deployment.Services, func(one api.Service) string { return one.Name })
	if got := strings.Join(names, " "); got != want {
		s.Errorf("the stack runs %q, want %q", got, want)
	}
}

func TestAppsDeploySideBySide(t *testing.T) {
	t.Parallel()
	s := newSharedStack(t)
	owner, shop, wiki := s.of("").Base(), s.of("shop"), s.of("wiki")
	s.must(s.put(shop, shop.Base(), version1("shop-web"), version1("smuggled")))
	if err := s.put(wiki, wiki.Base(), version1("wiki-web")); !errors.Is(err, errRaced) {
		t.Errorf("a request that has missed the other app gets %v", err)
	}
	s.must(s.put(s.of("wiki"), wiki.Base(), version1("wiki-web")))
	s.expect("shop-web web wiki-web")
	if err := s.put(s.of("wiki"), wiki.Base(), version1("wiki-other")); !errors.Is(err, errOvertaken) {
		t.Errorf("a request that has missed its own app gets %v", err)
	}
	s.must(s.put(s.of(""), owner, version1("api")))
	s.expect("api shop-web wiki-web")
	if _, err := server.ForApp(request("wikki"), s.of("")); err == nil || !strings.Contains(err.Error(), "devctl:apps") {
		t.Errorf("an unlisted app gets %v", err)
	}
}

func TestOwnerKeepsApps(t *testing.T) {
	t.Parallel()
	s := newSharedStack(t)
	s.must(s.putWhole(request(""), []string{"shop"}, version1("web"), version1("wiki-web"))) // wiki is a project
	s.must(s.put(s.of("shop"), s.of("shop").Base(), version1("shop-web")))
	s.must(s.putWhole(request(""), []string{"shop", "wiki"}, version1("web")))
	s.expect("shop-web web wiki-web")

	old := request("")
	old.Header = http.Header{api.VersionHeader: {"0.4.0"}}
	if err := s.putWhole(old, nil, version1("web")); err == nil || !strings.Contains(err.Error(), "would remove the apps shop, wiki") {
		t.Errorf("an older devctl gets %v", err)
	}
	if err := s.putWhole(request(""), []string{"wiki"}); err == nil || !strings.Contains(err.Error(), "would remove the apps shop,") {
		t.Errorf("an older branch gets %v", err)
	}
	s.must(s.putWhole(removing("shop"), []string{"wiki"}))
	s.expect("wiki-web")
}

func removing(app string) *http.Request {
	r := request("")
	r.URL.RawQuery = "removeApp=" + app
	return r
}

// work lets the services of an app count as a release.
func (s sharedStack) work(app string) {
	now := s.of(app)
	own := now.Own(now.Deployment.Services)
	_, _, err := history.Add(s.Context(), s.term, now, own)
	s.must(err)
	controllertest.PutJSON(s.T, s.term.Etcd, discovery.ServicesKey, now.WithOwnWorked(state.Worked{Services: own}))
}

func (s sharedStack) rollBack(app string, number int) error {
	now := s.of(app)
	return s.h.postRollback(httptest.NewRecorder(), request(app), api.RollbackRequest{Number: number, Base: now.Base()}, now)
}

func TestHistoryStaysWithTheData(t *testing.T) {
	t.Parallel()
	s := newSharedStack(t)
	s.work("")
	wiki := version1("wiki-web")
	wiki.Image = "wiki:1"
	wiki.Volumes = []api.Volume{{Name: "wiki.data", Target: "/data"}}
	wiki.Environment = map[string]string{"KEY": "${secret:app-wiki-key}"}
	controllertest.PutJSON(t, s.term.Etcd, discovery.SecretKey("app-wiki-key"), "value")
	s.must(s.putWhole(request(""), []string{"shop"}, version1("web"), wiki)) // an admin admits it
	s.must(s.putWhole(request(""), []string{"shop", "wiki"}, version1("web")))
	s.work("wiki")
	_, err := s.term.Etcd.Put(t.Context(), discovery.VolumeKey("wiki.data"), "worker-1")
	s.must(err)
	remove := func() {
		s.must(s.putWhole(removing("wiki"), []string{"shop"}, version1("web")))
		s.work("")
	}
	kept := func(after time.Duration) bool {
		now := s.of("")
		s.must(s.h.keepHistories(t.Context(), now, now.Apps(), time.Now().Add(after)))
		assigned, err := s.h.Assigned(t.Context())
		s.must(err)
		return slices.Contains(assigned.Kept, wiki.Image)
	}

	remove()
	s.must(s.putWhole(request(""), []string{"shop"}, version1("api"))) // this one deletes unused secrets
	if _, err := s.h.Secret(t.Context(), "app-wiki-key"); !kept(2*keepRemoved) || err != nil {
		t.Fatalf("the removed app has lost its image or its secret: %v", err)
	}
	s.must(s.putWhole(request(""), []string{"shop", "wiki"}, version1("web")))
	s.must(s.rollBack("wiki", 1))
	s.expect("web wiki-web")

	remove()
	_, err = s.term.Etcd.Delete(t.Context(), discovery.VolumeKey("wiki.data"))
	s.must(err)
	if soon, later := kept(time.Hour), kept(2*keepRemoved); !soon || later {
		t.Errorf("without data, the history stays for an hour: %v, and for ever: %v", soon, later)
	}
}

func TestRollbackTakesNoHost(t *testing.T) {
	t.Parallel()
	s := newSharedStack(t)
	deploy := func(app, host string) error {
		web := version1(app + "-web")
		web.Image = images.ServiceRef(web.Name, strings.Repeat("0", 12))
		web.Ports = []api.ServicePort{{Target: 80}}
		web.Sites = []api.Site{{Host: host, Port: 80}}
		return s.put(s.of(app), s.of(app).Base(), web)
	}
	s.must(deploy("shop", "old.test"))
	s.work("shop")
	s.must(deploy("shop", "new.test"))
	if err := deploy("wiki", "old.test"); err == nil || !strings.Contains(err.Error(), "keeps until its new release works") {
		t.Errorf("while the shop may still roll back by itself, the wiki gets %v", err)
	}
	s.work("shop")
	s.must(deploy("wiki", "old.test"))
	if err := s.rollBack("shop", 1); err == nil || !strings.Contains(err.Error(), "both have the host old.test") {
		t.Errorf("the shop's rollback gets %v", err)
	}
}
