package rollout

import (
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/controller/controllertest"
	"devctl/internal/controller/state"
	"devctl/internal/planner"
)

func TestEarlyRollback(t *testing.T) {
	t.Parallel()
	type look struct {
		db, web string // their sub-states
		crashes int
	}
	const up, booting, crashed = "running", api.SubClosed, "auto-restart"
	for name, c := range map[string]struct {
		patience int
		looks    []look
		fails    bool // at the last look
	}{
		"a crash loop":           {120, []look{{up, crashed, 1}, {up, crashed, 2}, {up, crashed, 3}}, true},
		"a raised monitor":       {600, []look{{up, crashed, 1}, {up, crashed, 9}, {up, api.SubLoopback, 0}}, false},
		"its database boots":     {120, []look{{booting, crashed, 1}, {booting, crashed, 5}, {up, crashed, 5}}, false},
		"its database is ready":  {120, []look{{booting, crashed, 1}, {up, crashed, 5}, {up, crashed, 7}}, true},
		"it listens on loopback": {120, []look{{up, api.SubLoopback, 0}}, true},
	} {
		s, judge := updateOfWeb(t), &Judge{}
		s.State.Deployment.Services[1].Patience = c.patience
		s.Step(0)
		web := s.State.Assignments[1]
		for i, l := range c.looks {
			s.Report("db", "active", l.db, "")
			s.State.Units[web.Node][web.Unit] = api.UnitStatus{Hash: web.Hash, Active: "failed", Sub: l.web, Crashes: l.crashes}
			want := c.fails && i == len(c.looks)-1
			if _, _, failed := judge.failed(s.State, nil, s.State.Observed()); failed != want {
				t.Errorf("%s, look %d: failed is %v", name, i+1, failed)
			}
		}
	}
}

func TestRollbackAfterErrors(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		db, web  string // the database's sub-state, and the state of web
		patience int
		lasted   time.Duration
		fails    bool
	}{
		"status 500":          {"running", "failed", 120, 2 * errorPatience, true},
		"only for a moment":   {"running", "failed", 120, time.Second, false},
		"its database boots":  {api.SubClosed, "failed", 120, 2 * errorPatience, false},
		"a raised monitor":    {"running", "failed", 600, 2 * errorPatience, false},
		"status 503":          {"running", "activating", 120, 2 * errorPatience, false},
		"status 503 for good": {"running", "activating", 120, 2 * firstHealth, true},
	} {
		s := updateOfWeb(t)
		s.State.Deployment.Services[1].Patience = c.patience
		s.Step(0)
		s.Report("db", "active", c.db, "")
		web := s.State.Assignments[1]
		s.State.Units[web.Node][web.Unit] = api.UnitStatus{Hash: web.Hash, Active: c.web, Sub: api.SubAnswer}

		since := timers{versionOf(web): time.Now().Add(-c.lasted)}
		judge := &Judge{erring: since, starting: since}
		if _, _, failed := judge.failed(s.State, nil, s.State.Observed()); failed != c.fails {
			t.Errorf("%s: failed is %v", name, failed)
		}
	}
}

func TestLengthOfProbation(t *testing.T) {
	t.Parallel()
	s := updateOfWeb(t)
	s.Step(0)
	web := s.State.Assignments[1]
	web.Instance.Ports = map[int]int{80: 20000}
	for _, c := range []struct {
		sub  string
		left []planner.Operation
		want time.Duration
	}{
		{"running", nil, planner.ShortProbation},
		{"running", []planner.Operation{{Kind: planner.Delete, Assignment: web}}, planner.ServingProbation},
		{api.SubClosed, nil, planner.Probation},
	} {
		s.Report("web", "active", c.sub, "")
		if got := new(Judge).probation(s.State, web, c.left); got != c.want {
			t.Errorf("%s, %d changes left: got %s, want %s", c.sub, len(c.left), got, c.want)
		}
	}
	s.Report("web", "active", "running", "")
	web.Instance.SitePorts = []int{80}
	if got := new(Judge).probation(s.State, web, nil); got != planner.ServingProbation {
		t.Errorf("with a host: got %s", got)
	}
}

func TestLastOldInstanceOutlastsItsPages(t *testing.T) {
	t.Parallel()
	host := []api.Site{{Host: "a.test"}}
	udp := []api.ServicePort{{Target: 53}}
	for name, c := range map[string]struct {
		sites     []api.Site
		udp       []api.ServicePort
		instances int
		waits     bool
	}{
		"it can retire":          {sites: host, instances: 1},
		"it cannot retire":       {sites: host, udp: udp, instances: 1, waits: true},
		"without a host":         {udp: udp, instances: 1},
		"more old instances run": {sites: host, udp: udp, instances: 3},
	} {
		web := api.Service{Name: "web", Image: "web:1", Instances: c.instances, StartFirst: true, Sites: c.sites}
		web.Ports = []api.ServicePort{{Target: 80}}
		web.UDP = c.udp
		web.Check = &api.URLCheck{Port: 80, Path: "/"}
		s := controllertest.NewStory(t, web)
		s.State.Assignments = planner.Apply(nil, s.State.Operations())
		s.State.Worked = &state.Worked{Services: []api.Service{web}}
		s.State.Deployment.Services[0].Image = "web:2"
		successor, _ := lists.Find(s.State.Operations(), planner.Operation.Creates)
		s.State.Assignments = planner.Apply(s.State.Assignments, []planner.Operation{successor})
		a := successor.Assignment
		s.State.Units[a.Node] = map[string]api.UnitStatus{a.Unit: {Hash: a.Hash, Active: "active", Sub: "running"}}
		if waits := !new(Judge).Observed(s.State).Done(a); waits != c.waits {
			t.Errorf("%s: the old instance waits: %v", name, waits)
		}
	}
}

func TestLengthOfRetirement(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		old, next string // their states
		lasted    time.Duration
		ends      bool
	}{
		"its pages are fresh":   {old: "active", next: "active", lasted: time.Second},
		"its time is over":      {old: "active", next: "active", lasted: 2 * planner.Retirement, ends: true},
		"its successor is down": {old: "active", next: "failed", lasted: 2 * planner.Retirement},
		"it is down itself":     {old: "failed", next: "active", ends: true},
	} {
		s := controllertest.NewStory(t, api.Service{Name: "web", Image: "web:2", Instances: 1})
		s.Step(0)
		s.Report("web", c.next, "running", "")
		old := s.State.Assignments[0]
		old.Unit = "app-web-1-000000.service"
		old.Instance = &api.Instance{Number: 1, Retiring: true}
		s.State.Assignments = append(s.State.Assignments, old)
		s.State.Units[old.Node][old.Unit] = api.UnitStatus{Hash: old.Hash, Active: c.old}

		judges := &Judges{retiring: timers{versionOf(old): time.Now().Add(-c.lasted)}}
		if ends := len(judges.Observed(s.State).Retired) > 0; ends != c.ends {
			t.Errorf("%s: it ends: %v", name, ends)
		}
	}
}

func TestWhatExcusesCrashes(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		sub       string
		dependsOn []api.Dependency
		want      int
	}{
		"a worker that never listens": {api.SubClosed, nil, 3},
		"an API that still boots":     {api.SubClosed, []api.Dependency{{Service: "db"}}, 0},
		"a dependency without ports":  {"running", []api.Dependency{{Service: "db"}}, 0},
	} {
		s := updateOfWeb(t)
		s.Step(0)
		s.Report("db", "active", c.sub, "")
		other, web := &s.State.Deployment.Services[0], s.State.Deployment.Services[1]
		other.Origin = &api.Origin{Sources: "one build"}
		web.Origin, web.DependsOn = other.Origin, c.dependsOn
		if got := s.State.OwnCrashes(web, api.UnitStatus{Crashes: 3}); got != c.want {
			t.Errorf("%s: %d crashes count, want %d", name, got, c.want)
		}
	}
}

func TestFailureBesideOldVersion(t *testing.T) {
	t.Parallel()
	const advice = "The old version ran at the same time. If it blocks the new one, as with a lock, " +
		"set deploy.update_config.order: stop-first"
	for name, c := range map[string]struct {
		web  api.Service
		sub  string
		want string
	}{
		"it starts first":    {api.Service{Instances: 1, StartFirst: true}, "failed", "log\n" + advice + "."},
		"two replicas":       {api.Service{Instances: 2, StartFirst: true}, "failed", "log\n" + advice + ", and run one replica."},
		"it stops first":     {api.Service{Instances: 1}, "failed", "log"},
		"the cause is known": {api.Service{Instances: 1, StartFirst: true}, api.SubLoopback, "log"},
	} {
		c.web.Name = "web"
		c.web.Image = "web:1"
		c.web.Patience = -1
		s, judge := controllertest.NewStory(t, c.web), &Judge{}
		s.Step(0)
		s.State.Worked = &state.Worked{Services: []api.Service{c.web}}
		s.Report("web", "active", "running", "")
		old := s.State.Assignments
		s.State.Deployment.Services[0].Image = "web:2"
		s.Step(0)
		s.Report("web", "failed", c.sub, "log")
		if c.web.StartFirst {
			s.State.Assignments = append(s.State.Assignments, old...)
		}
		if u, _, _ := judge.failed(s.State, s.State.Operations(), s.State.Observed()); u.Message != c.want {
			t.Errorf("%s: got %q, want %q", name, u.Message, c.want)
		}
	}
}
