package store_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/internal/controller/controllertest"
	"devctl/internal/controller/state"
	"devctl/internal/etcd/discovery"
)

// The first release stored versions that also cover the dependencies of a task.
func TestMigrateKeepsWhatTasksHaveDone(t *testing.T) {
	t.Parallel()
	task := func(name string) api.Service {
		return api.Service{Name: name, Image: "web:1", Trigger: &api.Trigger{Attempts: 1}, DependsOn: []api.Dependency{{Service: "db"}}}
	}
	done, due, earlier := task("done"), task("due"), task("earlier")
	runs := func(version func(api.Service) string) state.Runs {
		return state.Runs{
			Number:    3,
			Due:       []api.Run{{Number: 3, Service: due.Name, Version: version(due)}},
			Last:      map[string]api.RunResult{done.Name: {Run: api.Run{Version: version(done)}}},
			Succeeded: map[string]string{done.Name: version(done), earlier.Name: version(earlier), "other": "unknown"},
		}
	}

	term := controllertest.Lead(t)
	controllertest.PutJSON(t, term.Etcd, discovery.DeploymentKey, api.Deployment{Services: []api.Service{done, due}})
	controllertest.PutJSON(t, term.Etcd, discovery.ServicesKey, state.Worked{Services: []api.Service{earlier}})
	controllertest.PutJSON(t, term.Etcd, discovery.RunsKey, runs(state.HashOf))
	for range 2 {
		if err := term.Migrate(t.Context()); err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(runs(state.VersionOf), controllertest.ReadState(t, term).Runs); diff != "" {
			t.Errorf("runs (-want +got):\n%s", diff)
		}
	}
}
