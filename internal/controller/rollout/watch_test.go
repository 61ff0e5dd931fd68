package rollout

import (
	"maps"
	"reflect"
	"slices"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/controller/controllertest"
	"devctl/internal/controller/history"
	"devctl/internal/controller/state"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/services/environments"
	"devctl/internal/planner"
)

// watchedStory is a stack in which a new version of jobs has just worked.
type watchedStory struct {
	*controllertest.Story
	judge   *Judge
	watches state.Watches
}

func newWatchedStory(t *testing.T) *watchedStory {
	s := &watchedStory{Story: controllertest.NewStory(t), judge: &Judge{}}
	db := api.Service{Name: "db", Image: "db:1", Instances: 1}
	deploy(s.Story, db, api.Service{Name: "jobs", Image: "jobs:2", Instances: 1, Patience: 120})
	s.watches = state.Watches{"jobs": {Until: s.Now.Add(watchTime), Release: 2}}
	return s
}

// crashes lets jobs crash at these seconds after the deploy. It returns the second at which it has failed, or 0.
func (s *watchedStory) crashes(seconds []int, meanwhile func(second int)) int {
	start := s.Now
	for second := 1; second < 400; second++ {
		s.Now = start.Add(time.Duration(second) * time.Second)
		count, _ := slices.BinarySearch(seconds, second+1)
		recovered := count == len(seconds) && second > seconds[count-1]+45
		for _, a := range s.State.Assignments {
			if a.Service != "jobs" || s.State.Units[a.Node] == nil {
				continue
			}
			u := api.UnitStatus{Name: a.Unit, Hash: a.Hash, Active: "active", Sub: "running"}
			if count > 1 && !recovered { // as an agent reports it
				u = api.UnitStatus{Name: a.Unit, Hash: a.Hash, Active: "activating", Sub: "retry", Crashes: count}
			}
			s.State.Units[a.Node][a.Unit] = u
		}

		meanwhile(second)
		if s.judge.failedLate(s.State, s.watches, s.Now) != nil {
			return second
		}
	}
	return 0
}

// restore lets the restore of a PostgreSQL server reach a step.
func restore(s *controllertest.Story, step api.DropStep) {
	s.State.Values = kind.Values{}
	drop := api.Drop{DropSubject: api.DropPostgres.Named("shop"), Step: step, Restore: true}
	kind.Backups.Set(s.State.Values, api.BackupStatus{Drops: []api.Drop{drop}})
}

func TestWhatFailsAReleaseLate(t *testing.T) {
	t.Parallel()
	every20s := []int{20, 40, 60, 80, 100}
	untilSecond50 := []int{20, 21, 22, 24, 28, 36, 50}
	// during changes the stack from second 25 on, when the controllers notice it, until second 49.
	during := func(begin, end func(*watchedStory)) func(*watchedStory, int) {
		return func(s *watchedStory, second int) {
			switch second {
			case 25:
				begin(s)
			case 49:
				end(s)
			}
		}
	}

	for name, tc := range map[string]struct {
		crashes   []int
		meanwhile func(s *watchedStory, second int)
		want      int
	}{
		"it crashes after 20 s":  {crashes: every20s, want: 60},
		"it crashes after 50 s":  {crashes: []int{50, 100, 150}, want: 150},
		"it crashes once":        {crashes: []int{20}},
		"a short outage":         {crashes: []int{20, 21, 22, 24}},
		"it crashes at once":     {crashes: untilSecond50, want: 36},
		"the two minutes are up": {crashes: []int{125, 145, 165, 185}},
		"the leader changes": {crashes: every20s, want: 80, meanwhile: func(s *watchedStory, second int) {
			if second == 55 {
				s.judge = &Judge{}
			}
		}},
		"its database is down": {crashes: untilSecond50, meanwhile: during(
			func(s *watchedStory) { s.Report("db", "failed", "failed", "") },
			func(s *watchedStory) { s.Report("db", "active", "running", "") })},
		"a restore has closed a database": {crashes: untilSecond50, meanwhile: during(
			func(s *watchedStory) { restore(s.Story, api.DropSaving) },
			func(s *watchedStory) { restore(s.Story, api.DropDone) })},
		"a node reboots": {crashes: untilSecond50, meanwhile: during(
			func(s *watchedStory) { s.State.Nodes[0].Leaving = true },
			func(s *watchedStory) { s.State.Nodes[0].Leaving = false })},
		"a node is suspected": {crashes: untilSecond50, meanwhile: during(
			func(s *watchedStory) { s.State.Suspects = []string{"worker-1"} },
			func(s *watchedStory) { s.State.Suspects = nil })},
		"a node dies": {crashes: untilSecond50, meanwhile: during(
			func(s *watchedStory) {
				s.State.Deployment.Nodes = append(s.State.Deployment.Nodes, api.Identity{Name: "data-1", Role: api.RoleData})
				s.State.Told.Nodes["data-1"] = state.ToldNode{ID: "machine", Silent: s.Now}
			},
			func(*watchedStory) {})},
		"it never gets ready again": {crashes: []int{20}, want: 141, meanwhile: func(s *watchedStory, second int) {
			if second >= 20 {
				s.Report("jobs", "activating", "start-post", "")
			}
		}},
		"something has stopped it": {crashes: []int{20}, meanwhile: func(s *watchedStory, _ int) {
			s.Report("jobs", "inactive", "dead", "")
		}},
	} {
		s := newWatchedStory(t)
		got := s.crashes(tc.crashes, func(second int) {
			if tc.meanwhile != nil {
				tc.meanwhile(s, second)
			}
		})
		if got != tc.want {
			t.Errorf("%s: it fails at second %d, want %d", name, got, tc.want)
		}
	}
}

func TestFailoverExcusesCrashes(t *testing.T) {
	t.Parallel()
	s := newWatchedStory(t)
	if !excuses(s.State, s.watches, api.CodePostgresDown.Of("main", "it has no primary"), s.Now) {
		t.Error("PostgreSQL without a primary does not")
	}
	if excuses(s.State, s.watches, api.CodeServiceDown.Of("jobs", "it is down"), s.Now) {
		t.Error("the service's own outage does")
	}
}

func TestWhatIsWatched(t *testing.T) {
	t.Parallel()
	now := time.Now()
	for name, tc := range map[string]struct {
		change     func(web *api.Service)
		rollbackTo int
		want       map[string]int // the release of each watch
	}{
		"a new image":    {change: func(web *api.Service) { web.Image = "web:2" }, want: map[string]int{"jobs": 2, "web": 3}},
		"more instances": {change: func(web *api.Service) { web.Instances++ }, want: map[string]int{"jobs": 2}},
		"a restart":      {change: func(web *api.Service) { web.Control.Restarted = "now" }, want: map[string]int{"jobs": 2}},
		"a stop":         {change: func(web *api.Service) { web.Control.Stopped = true }},
		"a rollback":     {change: func(web *api.Service) { web.Image = "web:0" }, rollbackTo: 1},
	} {
		before := state.Worked{
			Services: []api.Service{{Name: "jobs", Image: "jobs:2", Instances: 1}, {Name: "web", Image: "web:1", Instances: 1}},
			Watches:  state.Watches{"jobs": {Until: now.Add(time.Minute), Release: 2}, "web": {Until: now.Add(-time.Minute), Release: 1}},
		}
		after := slices.Clone(before.Services)
		tc.change(&after[1])

		got := map[string]int{}
		for service, watch := range watchesAfter(before, after, history.Release{Number: 3, Source: api.Source{RollbackTo: tc.rollbackTo}}, now) {
			got[service] = watch.Release
		}
		if !maps.Equal(got, tc.want) {
			t.Errorf("%s: got %v, want %v", name, got, tc.want)
		}
	}
}

func TestLateRollbackSparesData(t *testing.T) {
	t.Parallel()
	files := []api.Volume{{Name: "db", Target: "/var/lib/mysql"}}
	first := []api.Service{
		{Name: "db", Image: "mysql:8.0", Instances: 1, Volumes: files},
		{Name: "jobs", Image: "jobs:1", Instances: 1},
		migration("migrate:1"),
	}
	upgrade := func(next []api.Service) { next[0].Image = "mysql:8.4" }

	for name, tc := range map[string]struct {
		change   func(next []api.Service)
		failed   string
		kept     string
		obstacle bool
	}{
		"a migration has run":      {change: func(next []api.Service) { next[2].Image = "migrate:2" }, failed: "jobs"},
		"a database was upgraded":  {change: upgrade, failed: "jobs", kept: "db"},
		"that database fails":      {change: upgrade, failed: "db", obstacle: true},
		"a database has a setting": {change: func(next []api.Service) { next[0].Command = []string{"-v"} }, failed: "db"},
		"a new volume":             {change: func(next []api.Service) { next[1].Volumes = []api.Volume{{Name: "new", Target: "/x"}} }, failed: "jobs", obstacle: true},
		"another database":         {change: func(next []api.Service) { next[1].Postgres = "other" }, failed: "jobs", obstacle: true},
	} {
		next := slices.Clone(first)
		next[1].Image = "jobs:2"
		tc.change(next)
		s := controllertest.NewStory(t, next...)
		s.State.Worked = &state.Worked{Services: next}

		why := api.Rollback{Service: tc.failed, Release: 2}
		after, changes := returnTo(s.State, history.Release{Number: 1, Services: first}, &why)
		if (why.Obstacle != "") != tc.obstacle || (len(changes) == 0) != tc.obstacle || why.Kept != tc.kept {
			t.Errorf("%s: got %+v, with %d changes", name, why, len(changes))
		}

		services := after.Deployment.Services
		if services[0].Image != next[0].Image || (services[1].Image == "jobs:2") != tc.obstacle || !after.Succeeded(after.Runs, services[2]) {
			t.Errorf("%s: these run: %+v, and these are skipped: %v", name, services, after.Skipped)
		}
	}
}

func TestDatabaseKeepsAnImageThatHasStarted(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		target, volume  string
		assigned, keeps bool
	}{
		"it has started":        {target: "/var/lib/mysql", volume: "db", assigned: true, keeps: true},
		"it has not started":    {target: "/var/lib/mysql", volume: "db"},
		"it has another volume": {target: "/var/lib/mysql", volume: "new", assigned: true},
		"it is not a database":  {target: "/uploads", volume: "db", assigned: true},
	} {
		old := api.Service{Name: "db", Image: "mysql:8.0", Instances: 1, Volumes: []api.Volume{{Name: "db", Target: tc.target}}}
		next := old
		next.Image = "mysql:8.4"
		next.Volumes = []api.Volume{{Name: tc.volume, Target: tc.target}}

		s := controllertest.NewStory(t)
		deploy(s, old)
		s.State.Deployment.Services = []api.Service{next}
		if tc.assigned {
			deploy(s, next)
		}

		earlier := []api.Service{old}
		services, kept := keepDatabases(s.State, earlier, replacedBy(s.State, earlier))
		if (services[0].Image == next.Image) != tc.keeps || (len(kept) > 0) != tc.keeps {
			t.Errorf("%s: it gets %s, and %q are kept", name, services[0].Image, kept)
		}
	}
}

func TestEnvironmentFailsLate(t *testing.T) {
	t.Parallel()
	jobs := api.Service{Name: "pr1-jobs", Image: "jobs:1", Instances: 1, Patience: 120, Health: &api.HealthCheck{Command: []string{"true"}}}
	s := controllertest.NewStory(t)
	s.State.Values = kind.Values{}
	environments.Key.Set(s.State.Values, environments.List{{Name: "pr1", Services: []api.Service{jobs}}})
	deploy(s)

	judges := &Judges{Term: controllertest.Lead(t)}
	for crashes := range 4 {
		for _, a := range s.State.Assignments {
			if a.Service == jobs.Name && crashes > 1 {
				s.State.Units[a.Node][a.Unit] = api.UnitStatus{Name: a.Unit, Hash: a.Hash, Active: "activating", Sub: "retry", Crashes: crashes}
			}
		}
		if err := judges.passEnvironments(t.Context(), &s.State); err != nil {
			t.Fatal(err)
		}
		if trial := s.State.Trials["pr1"]; (trial.Failure != nil) != (crashes == 3) {
			t.Errorf("after %d crashes: %+v", crashes, trial)
		}
		judges.Term.Ahead.Add(-int64(20 * time.Second))
	}
}

func TestDeploymentWaitsForAFirstAnswer(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		db     string // its sub-state
		lasted time.Duration
		waits  bool
	}{
		"it may prepare its data": {db: "running", lasted: 2 * planner.Probation, waits: true},
		"it keeps failing":        {db: "running", lasted: firstErrorPatience},
		"its database boots":      {db: api.SubClosed, lasted: time.Minute, waits: true},
		"that takes too long":     {db: api.SubClosed, lasted: firstHealth},
	} {
		s := updateOfWeb(t)
		s.Step(0)
		s.Report("db", "active", tc.db, "")
		s.Report("web", "active", api.SubError, "")

		web := s.State.Assignments[1]
		since := timers{versionOf(web): time.Now().Add(-tc.lasted)}
		judge := &Judge{running: since, unanswering: since}
		if waits := !judge.Observed(s.State).Done(web); waits != tc.waits {
			t.Errorf("%s: it waits: %v", name, waits)
		}
	}
}

func TestARestorePausesATrial(t *testing.T) {
	t.Parallel()
	s, judge := updateOfWeb(t), &Judge{}
	s.Step(0)
	s.Report("web", "failed", "failed", "")

	for _, step := range []struct {
		restore api.DropStep
		fails   bool
	}{{api.DropSaving, false}, {api.DropSaving, false}, {api.DropDone, false}, {api.DropDone, true}} {
		restore(s, step.restore)
		s.State.Deployment.Services[1].Patience = 120
		elapse(time.Hour, judge.failing)
		if _, _, failed := judge.failed(s.State, nil, s.State.Observed()); failed != step.fails {
			t.Fatalf("%+v: it has failed: %v", step, failed)
		}
	}
}

func TestAWorkerThatCrashedBeforeUndoesNoRelease(t *testing.T) {
	t.Parallel()
	release := func(web, jobs string) []api.Service {
		check := &api.HealthCheck{Command: []string{"true"}}
		return []api.Service{
			{Name: "jobs", Image: "app:" + jobs, Instances: 1, Patience: 120, Health: check},
			{Name: "web", Image: "app:" + web, Instances: 1, Patience: 120, Health: check},
		}
	}

	for name, tc := range map[string]struct {
		crashedBefore bool
		next          []api.Service
		stays         bool
	}{
		"it crashed before":     {crashedBefore: true, next: release("2", "2"), stays: true},
		"it worked before":      {next: release("2", "2")},
		"it is the only change": {crashedBefore: true, next: release("1", "2")},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := controllertest.NewStory(t)
			deploy(s, release("1", "1")...)
			judge := &Judge{Term: controllertest.Lead(t)}
			if _, _, err := history.Add(t.Context(), judge.Term, s.State, release("1", "1")); err != nil {
				t.Fatal(err)
			}

			crashes := 1
			look := func(crashing bool) {
				s.Step(0)
				s.Report("web", "active", "running", "")
				s.Report("jobs", "active", "running", "")
				for _, a := range s.State.Assignments {
					if a.Service == "jobs" && crashing {
						crashes++
						s.State.Units[a.Node][a.Unit] = api.UnitStatus{Hash: a.Hash, Active: "activating", Sub: "retry", Crashes: crashes}
					}
				}
				for _, op := range s.State.Operations() { // the proxies
					a := op.Assignment
					s.State.Apply(op)
					s.State.Units[a.Node][a.Unit] = api.UnitStatus{Hash: a.Hash, Active: "active"}
				}

				if _, err := judge.Pass(t.Context(), &s.State); err != nil {
					t.Fatal(err)
				}
				judge.Ahead.Add(-int64(20 * time.Second))
			}

			look(tc.crashedBefore)
			s.State.Deployment.Services = slices.Clone(tc.next)
			for range 8 {
				look(true)
			}

			worked := s.State.Worked
			if stays := reflect.DeepEqual(worked.Services, tc.next); stays != tc.stays || (worked.Undone == nil) != tc.stays {
				t.Errorf("got %+v", worked)
			}
		})
	}
}
