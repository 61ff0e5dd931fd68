package state_test

import (
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/internal/controller/controllertest"
	"devctl/internal/controller/state"
	"devctl/internal/kinds/redis/rediscluster"
)

// TestObserved checks the planner's input.
func TestObserved(t *testing.T) {
	t.Parallel()
	s := controllertest.WholeState()
	if got := s.Observed(); len(got.Lagging) > 0 || got.Holder != "worker-1" || !got.Live["data-3"] {
		t.Errorf("observed %+v", got)
	}
	controllertest.See(&s, api.RedisStatus{State: "ok", SlotsAssigned: rediscluster.Slots, Primaries: 3, Replicas: 2})
	if !slices.Contains(s.Observed().Lagging, api.ServiceRedis) {
		t.Error("a cluster with a replica that lags passes for healthy")
	}
	controllertest.Record(&s, "worker-2").HoldsEndpoint = true
	if holder := s.Observed().Holder; holder != "" {
		t.Errorf("two hold the endpoint, and it passes for held by %s", holder)
	}
	controllertest.Record(&s, "worker-2").LastHeartbeat = controllertest.Noon.Add(state.MissedBeat)
	if holder := s.Observed().Holder; holder != "worker-2" {
		t.Errorf("worker-1 stopped beating and worker-2 took the endpoint, and it passes for held by %q", holder)
	}
}

func TestMemoryProblems(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		memory uint64
		want   []string
	}{
		"enough":                   {520 << 20, nil},
		"too little":               {519 << 20, []string{"data-2 has 519 MiB of memory, but Redis may need 520 MiB; lower devctl:redis.maxmemory or use a larger machine"}},
		"an older agent says none": {0, nil},
	} {
		s := controllertest.WholeState()
		s.Deployment.Redis.MaxMemory = 64 << 20
		controllertest.Record(&s, "data-2").Memory = tc.memory
		if diff := cmp.Diff(tc.want, s.Judge().Conditions.With(api.CodeNodeTooSmall).Sentences()); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestDrainEndsWithItsMachine(t *testing.T) {
	t.Parallel()
	s := controllertest.WholeState()
	s.Drains = map[string]string{"worker-1": "its-predecessor", "worker-2": "machine-of-worker-2", "worker-9": "removed"}
	controllertest.Lose(&s, "worker-1")
	controllertest.Lose(&s, "worker-2")
	if got := s.Drained(); !slices.Equal(got, []string{"worker-2"}) {
		t.Errorf("drained: %q", got)
	}
}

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
	s := controllertest.NewStory(t, started...)
	s.State.Runs.Succeeded = map[string]string{"migrate": state.VersionOf(started[1])}
	s.Expect("when it has run", s.Step(0))
	for _, next := range [][]api.Service{stopped, started} {
		s.State.Worked = &state.Worked{Services: s.State.Deployment.Services}
		s.State.Deployment.Services = next
		s.Expect("when the database changes", s.Step(time.Second))
		if changed, ended := s.State.Changed(), s.State.Ended(); !slices.Equal(changed, []string{"db"}) || !slices.Equal(ended, []string{"migrate"}) {
			t.Errorf("with %d instances of db, %v have changed and %v have ended", next[0].Instances, changed, ended)
		}
	}
}

// TestOriginIsNoNewVersion checks that a migration does not run again when a newer devctl adds the origin of its image.
func TestOriginIsNoNewVersion(t *testing.T) {
	t.Parallel()
	before := api.Service{Name: "migrate", Image: "web:1", DependsOn: []api.Dependency{{Service: "db"}}}
	now := before
	now.Origin = &api.Origin{Sources: "1"}
	s := state.State{Worked: &state.Worked{Services: []api.Service{before}}, Deployment: &api.Deployment{Services: []api.Service{now}}}
	if state.VersionOf(now) != state.VersionOf(before) || state.HashOf(now) != state.HashOf(before) || len(s.Changed()) > 0 {
		t.Errorf("version %s became %s, and %v have changed", state.VersionOf(before), state.VersionOf(now), s.Changed())
	}
}
