package rollout

import (
	"slices"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/controller/controllertest"
	"devctl/internal/controller/events"
	"devctl/internal/controller/runs"
	"devctl/internal/controller/status"
	"devctl/internal/planner"
	"devctl/units"
)

// pass does what the leader does once. The nodes that respond then run all their units, except that runs do not end.
func pass(s *controllertest.Story) {
	st := &s.State
	if ops, now := st.Operations(), st.Observed(); works(*st, ops, now) {
		st.Worked = new(working(*st, ops, now))
	}
	st.Runs, _ = runs.Next(st.Runs, *st, s.Now)
	st.Apply(planner.Next(st.Operations(), st.Assignments, st.Observed())...)
	_, st.Told = events.Narrate(*st, api.Status{}, nil, s.Now)
	for _, n := range st.Nodes {
		st.Units[n.Name] = map[string]api.UnitStatus{}
	}
	for _, a := range st.Assignments {
		u := api.UnitStatus{Name: a.Unit, Active: "active", Hash: a.Hash}
		if units.IsHalted(a.Text) {
			u.Active = "inactive"
		} else if a.Once() {
			u.Active = "activating"
		}
		if st.Units[a.Node] != nil {
			st.Units[a.Node][a.Unit] = u
		}
	}
}

// deploy runs these services, as far as that is possible.
func deploy(s *controllertest.Story, services ...api.Service) api.Status {
	s.State.Leading, s.State.Deployment.Services = true, slices.Clone(services)
	for range 12 {
		pass(s)
	}
	return status.Of(s.State, "dev", s.Now)
}

// hosts returns the nodes whose units have this image.
func hosts(s *controllertest.Story, image string) (nodes []string) {
	for _, a := range s.State.Assignments {
		if a.Instance != nil && strings.Contains(a.Text, image) {
			nodes = append(nodes, a.Node)
		}
	}
	return nodes
}

func TestDeployWithLostWorker(t *testing.T) {
	t.Parallel()
	data, own := []api.Volume{{Name: "data", Target: "/data"}}, []api.Volume{{Name: "data", Target: "/data", PerInstance: true}}
	for name, tc := range map[string]struct {
		service   api.Service
		updated   int // instances
		postponed bool
	}{
		"one instance":             {api.Service{Instances: 1}, 1, false},
		"two that start first":     {api.Service{Instances: 2, StartFirst: true}, 2, false},
		"a singleton":              {api.Service{Instances: 1, Singleton: true}, 1, false},
		"global":                   {api.Service{Instances: 2, Global: true}, 1, true},
		"global, and starts first": {api.Service{Instances: 2, Global: true, StartFirst: true}, 1, true},
		"a volume":                 {api.Service{Instances: 1, Volumes: data}, 0, true},
		"a quorum with volumes":    {api.Service{Instances: 2, Volumes: own}, 0, true},
	} {
		for _, source := range []string{"", "s3://bucket/images"} {
			t.Run(name, func(t *testing.T) {
				s, app := controllertest.NewStory(t), tc.service
				s.State.Deployment.Images = api.ServiceImages{Source: source, HAProxy: "haproxy:1"}
				app.Name, app.Image = "app", "app:1"
				web := api.Service{Name: "web", Image: "web:1", Instances: 1, StartFirst: true}
				web.DependsOn = []api.Dependency{{Service: "app", Healthy: true}}
				deploy(s, app, api.Service{Name: "old", Image: "old:1", Instances: 2}, web)
				all := s.State.Nodes
				controllertest.Lose(&s.State, "worker-1")
				app.Image, web.Image = "app:2", "web:2"
				files := api.Service{Name: "files", Image: "files:1", Instances: 1, Volumes: []api.Volume{{Name: "new", Target: "/new"}}}
				st := deploy(s, app, files, web)
				if !st.Applied || st.Settled || slices.Equal(st.Postponed, []string{"app"}) != tc.postponed {
					t.Errorf("applied %v, settled %v, postponed %q, left %s", st.Applied, st.Settled, st.Postponed, s.State.Operations())
				}
				for image, count := range map[string]int{"app:2": tc.updated, "web:2": 1, "files:1": 1, "web:1": 0, "old:1": 0} {
					if got := hosts(s, image); !slices.Equal(got, slices.Repeat([]string{"worker-2"}, count)) {
						t.Errorf("%s is on %q, want %d on worker-2", image, got, count)
					}
				}
				if down := st.Conditions.With(api.CodeServiceDown); len(down) > 0 != (name == "a volume") {
					t.Errorf("outages: %q", down)
				}
				back := without(*s.State.Worked, "app").Services
				if back[0].Image == "app:1" != (tc.updated == 0) || back[2].Image != "web:2" {
					t.Errorf("if app fails later, these run: %+v", back)
				}
				s.State.Nodes = all
				if st := deploy(s, app, files, web); !st.Settled || len(slices.Compact(hosts(s, "app:2"))) != app.Instances {
					t.Errorf("with the worker back: settled %v, app is on %q", st.Settled, hosts(s, "app:2"))
				}
			})
		}
	}
}

// TestSuccessorStartsFirst checks that a service stays up if only the heartbeats of its worker fail.
func TestSuccessorStartsFirst(t *testing.T) {
	t.Parallel()
	s := controllertest.NewStory(t)
	deploy(s, api.Service{Name: "web", Image: "web:1", Instances: 1})
	controllertest.Lose(&s.State, "worker-1")
	pass(s)
	clear(s.State.Units["worker-2"])
	pass(s)
	s.Expect("while the successor starts", hosts(s, "web:1"), "worker-1", "worker-2")
	pass(s)
	s.Expect("when it is ready", hosts(s, "web:1"), "worker-2")
}

func TestNewServiceMustRunSomewhere(t *testing.T) {
	t.Parallel()
	s := controllertest.NewStory(t)
	deploy(s)
	controllertest.Lose(&s.State, "worker-1")
	controllertest.Lose(&s.State, "worker-2")
	if st := deploy(s, api.Service{Name: "web", Image: "web:1", Instances: 1}); st.Applied {
		t.Error("it is applied without a worker")
	}
}

func migration(image string) api.Service {
	return api.Service{Name: "migrate", Image: image, Trigger: &api.Trigger{Attempts: 3}}
}

func TestCorrectionReplacesRun(t *testing.T) {
	t.Parallel()
	s := controllertest.NewStory(t)
	deploy(s, migration("hangs:1"))
	s.State.Deployment.Services = []api.Service{migration("works:1")}
	if pass(s); len(hosts(s, "works:1")) > 0 {
		t.Error("the new version starts before the old one has stopped")
	}
	if pass(s); len(hosts(s, "works:1")) != 1 || len(hosts(s, "hangs:1")) > 0 {
		t.Errorf("left: %s", s.State.Operations())
	}
}

func TestRunLeavesLostWorker(t *testing.T) {
	t.Parallel()
	s, task := controllertest.NewStory(t), migration("task:1")
	deploy(s, task)
	controllertest.Lose(&s.State, "worker-2")
	for _, want := range []string{"worker-2", "worker-1"} {
		deploy(s, task)
		s.Expect("its worker", hosts(s, task.Image), want)
		s.Now = s.Now.Add(runs.WorkerTimeout)
	}
}

func TestFirstFailureOfRunIsTold(t *testing.T) {
	t.Parallel()
	s := controllertest.NewStory(t)
	deploy(s, migration("task:1"))
	s.Report("migrate", "activating", "auto-restart", "no such table")
	var all []api.Event
	for range 3 {
		events, told := events.Narrate(s.State, api.Status{}, nil, s.Now)
		all, s.State.Told = append(all, events...), told
	}
	if len(all) != 1 || !strings.HasSuffix(all[0].Message, "is tried again: no such table") {
		t.Errorf("events: %+v", all)
	}
}
