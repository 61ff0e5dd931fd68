package controller

import (
	"slices"
	"testing"
	"time"

	"devctl/api"
)

// TestStoppedDependency stops a database and starts it again. What depends on it neither runs again nor goes on trial.
func TestStoppedDependency(t *testing.T) {
	t.Parallel()
	services := func(instances int, needs ...api.Dependency) []api.Service {
		return []api.Service{
			{Name: "db", Image: "db:1", Instances: instances},
			{Name: "migrate", Image: "web:1", Trigger: &api.Trigger{Attempts: 1}, DependsOn: needs},
			{Name: "web", Image: "web:1", Instances: 1, DependsOn: needs},
		}
	}
	started, stopped := services(1, api.Dependency{Service: "db", Healthy: true}), services(0)
	for _, stored := range []string{versionOf(started[1]), hashOf(started[1])} {
		s := newStory(t, started...)
		s.state.runs.Succeeded = map[string]string{"migrate": stored}
		s.expect("when it has run", s.step(0))
		for _, next := range [][]api.Service{stopped, started} {
			s.state.worked = &worked{Services: s.state.deployment.Services}
			s.state.deployment.Services = next
			s.expect("when the database changes", s.step(time.Second))
			if changed, ended := s.state.changed(), s.state.ended(); !slices.Equal(changed, []string{"db"}) || !slices.Equal(ended, []string{"migrate"}) {
				t.Errorf("with %d instances of db, %v have changed and %v have ended", next[0].Instances, changed, ended)
			}
		}
	}
}

// TestOriginIsNoNewVersion checks that a migration does not run again when a newer devctl adds the origin of its image.
func TestOriginIsNoNewVersion(t *testing.T) {
	t.Parallel()
	before := api.Service{Name: "migrate", Image: "web:1", DependsOn: []api.Dependency{{Service: "db"}}}
	now := before
	now.Origin = &api.Origin{Sources: "1"}
	s := state{worked: &worked{Services: []api.Service{before}}, deployment: &api.Deployment{Services: []api.Service{now}}}
	if !isVersion(now, versionOf(before)) || !isVersion(now, hashOf(before)) || len(s.changed()) > 0 {
		t.Errorf("version %s became %s, and %v have changed", versionOf(before), versionOf(now), s.changed())
	}
}
