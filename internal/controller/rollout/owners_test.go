package rollout

import (
	"slices"
	"testing"

	"devctl/api"
	"devctl/internal/controller/controllertest"
	"devctl/internal/controller/history"
	"devctl/internal/controller/state"
	"devctl/internal/etcd/discovery"
)

// TestAppsAreJudgedApart has three new versions at once. One works, one fails, and one is still starting.
func TestAppsAreJudgedApart(t *testing.T) {
	t.Parallel()
	service := func(name string) api.Service {
		return api.Service{Name: name, Image: "image:1", Instances: 1, Health: &api.HealthCheck{}}
	}
	story := controllertest.NewStory(t, service("shop-web"), service("web"), service("wiki-web"))
	s, term := &story.State, controllertest.Lead(t)
	s.Deployment.Apps.Names = []string{"shop", "wiki"}
	s.Worked = &state.Worked{Services: slices.Clone(s.Deployment.Services)}
	for i := range s.Deployment.Services {
		s.Deployment.Services[i].Image, s.Deployment.Services[i].Patience = "image:2", -1
	}
	controllertest.PutJSON(t, term.Etcd, discovery.DeploymentKey, s.Deployment)
	s.Stored = controllertest.ReadState(t, term).Stored
	story.Step(0)
	story.Report("shop-web", "active", "running", "")
	story.Report("wiki-web", "failed", "failed", "")
	sent, judges := s.Of("wiki").Base(), &Judges{Term: term}
	for range 2 { // the first look only starts the time
		if _, err := judges.Pass(t.Context(), s); err != nil {
			t.Fatal(err)
		}
	}

	stored := controllertest.ReadState(t, term)
	for app, want := range map[string]struct {
		image    string
		releases int
		undone   bool
	}{"shop": {"image:2", 2, false}, "": {"image:2", 1, false}, "wiki": {"image:1", 1, true}} {
		part := stored.Of(app)
		releases, err := history.Releases(t.Context(), term.Store, part)
		image, undone := part.Own(part.Deployment.Services)[0].Image, part.OwnWorked().Undone
		if image != want.image || len(releases) != want.releases || (undone != nil) != want.undone || err != nil {
			t.Errorf("app %q has %s, %d releases and the rollback %+v: %v", app, image, len(releases), undone, err)
		}
		if undone != nil && undone.Deployed != sent {
			t.Errorf("the rollback names %s, but the app has sent %s", undone.Deployed, sent)
		}
	}
	if changed := stored.Changed(); !slices.Equal(changed, []string{"web"}) {
		t.Errorf("%v are still on trial", changed)
	}
}
