package rollout

import (
	"slices"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/controller/controllertest"
	"devctl/internal/controller/state"
)

func database(name, image string) api.Service {
	return api.Service{
		Name:      name,
		Image:     image,
		Instances: 1,
		Health:    &api.HealthCheck{Command: []string{"true"}},
		Volumes:   []api.Volume{{Name: "db", Target: "/var/lib/mysql"}},
	}
}

// startFilling lets the database db run its init scripts.
func startFilling(s *controllertest.Story) {
	s.State.Databases = state.Databases{"db": {Service: "db", FirstStarts: map[string]state.FirstStart{"db": {Started: s.Now}}}}
}

func TestHalfASeedNeverWorks(t *testing.T) {
	t.Parallel()
	s := controllertest.NewStory(t, database("db", "mysql:8.4"))
	s.State.Worked = &state.Worked{}
	s.Step(0)
	s.Report("db", "active", "running", "")
	judge := &Judge{}

	startFilling(s)
	if _, _, failed := judge.failed(s.State, nil, s.State.Observed()); failed || works(s.State, nil, judge.Observed(s.State)) {
		t.Error("its trial ends while it loads a dump")
	}

	s.State.Databases["db"].FirstStarts["db"] = state.FirstStart{CutShort: "syntax error"}
	unit, _, failed := judge.failed(s.State, nil, s.State.Observed())
	if !failed || works(s.State, nil, judge.Observed(s.State)) || !strings.HasPrefix(unit.Message, "syntax error\nIts first start") {
		t.Errorf("its next container counts: %+v", unit)
	}

	s.State.Databases = nil
	if !works(s.State, nil, judge.Observed(s.State)) {
		t.Error("it does not work after its first start")
	}
}

func TestFirstStartsAndUpgradesHaveNoTimeLimit(t *testing.T) {
	t.Parallel()
	upgrade := func(s *controllertest.Story) {
		s.State.Databases = state.Databases{"db": {Service: "db", Upgrading: true}}
	}

	for name, tc := range map[string]struct {
		prepare func(*controllertest.Story)
		sub     string
		fails   bool
	}{
		"a first start":           {prepare: startFilling, sub: "start-post"},
		"an upgrade":              {prepare: upgrade, sub: "start-post"},
		"an upgrade that crashes": {prepare: upgrade, sub: "auto-restart", fails: true},
		"any other start":         {prepare: func(*controllertest.Story) {}, sub: "start-post", fails: true},
	} {
		s := controllertest.NewStory(t, database("db", "mysql:8.4"))
		s.State.Worked = &state.Worked{}
		s.Step(0)
		tc.prepare(s)
		s.Report("db", "activating", tc.sub, "")

		judge := &Judge{}
		judge.failed(s.State, nil, s.State.Observed())
		elapse(time.Hour, judge.starting)
		elapse(time.Hour, judge.failing)
		if _, _, failed := judge.failed(s.State, nil, s.State.Observed()); failed != tc.fails {
			t.Errorf("%s has failed after an hour: %v", name, failed)
		}
	}
}

func TestARollbackLetsAFirstStartFinish(t *testing.T) {
	t.Parallel()
	s := controllertest.NewStory(t, database("db", "mysql:8.4"), api.Service{Name: "web", Image: "web:2", Instances: 1})
	s.Step(0)
	earlier := []api.Service{{Name: "web", Image: "web:1", Instances: 1}}
	if services, kept := keepDatabases(s.State, earlier, nil); len(services) != 1 || len(kept) > 0 {
		t.Errorf("it keeps %q, although no first start runs", kept)
	}

	startFilling(s)
	services, kept := keepDatabases(s.State, earlier, nil)
	images := lists.Map(services, func(s api.Service) string { return s.Image })
	if !slices.Equal(images, []string{"mysql:8.4", "web:1"}) || !slices.Equal(kept, []string{"db"}) {
		t.Errorf("it returns to %q, and keeps %q", images, kept)
	}
}

func TestARenamedDatabaseKeepsItsNewImage(t *testing.T) {
	t.Parallel()
	web := api.Service{Name: "web", Image: "web:1", Instances: 1, DependsOn: []api.Dependency{{Service: "db"}}}
	s := controllertest.NewStory(t, database("mysql", "mysql:8.4"))

	services, kept := keepDatabases(s.State, []api.Service{database("db", "mysql:8.0"), web}, []string{"db"})
	if !slices.Equal(kept, []string{"mysql"}) || !slices.Equal(services[0].Aliases, []string{"db"}) || len(services[1].DependsOn) > 0 {
		t.Errorf("it keeps %q, and returns to %+v", kept, services)
	}
}
