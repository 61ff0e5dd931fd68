package rollout

import (
	"slices"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/controller/controllertest"
	"devctl/internal/controller/events"
	"devctl/internal/controller/state"
	"devctl/internal/planner"
)

// updateOfWeb returns a story in which db and web have worked, and a new version of web was deployed but not assigned yet.
func updateOfWeb(t *testing.T) *controllertest.Story {
	s := controllertest.NewStory(t, api.Service{Name: "db", Image: "db", Instances: 1}, api.Service{Name: "web", Image: "web:1", Instances: 1})
	s.Step(0)
	s.State.Worked = &state.Worked{Services: slices.Clone(s.State.Deployment.Services)}
	s.State.Deployment.Services[1].Image = "web:2"
	return s
}

// TestOnlyNewVersionsFail checks that a broken version does not undo the deployment that repairs it.
func TestOnlyNewVersionsFail(t *testing.T) {
	t.Parallel()
	s, l := updateOfWeb(t), &Judge{}
	failed := func() (found bool) {
		s.Report("web", "failed", "failed", "")
		for range 2 { // the first look only starts the time
			_, _, found = l.failed(s.State, s.State.Operations(), s.State.Observed())
		}
		return found
	}
	s.State.Deployment.Services[1].Patience = -1
	if failed() {
		t.Error("the old version counts")
	}
	s.Step(0)
	if !failed() {
		t.Error("the new version does not count")
	}
}

// elapse lets the timers run for a while.
func elapse(d time.Duration, all timers) {
	for key, since := range all {
		all[key] = since.Add(-d)
	}
}

// TestCheckThatHangs has an instance that neither becomes healthy nor fails.
func TestCheckThatHangs(t *testing.T) {
	t.Parallel()
	s, l := updateOfWeb(t), &Judge{}
	s.State.Deployment.Services[1].Health = &api.HealthCheck{Command: []string{"hang"}, StartPeriod: time.Hour, Interval: time.Minute, Retries: 10}
	s.Step(0)
	for _, step := range []struct {
		after time.Duration
		sub   string
		fails bool
	}{
		{0, "stop", false}, {2 * time.Hour, "start-post", false}, // the old version stops slowly
		{time.Hour, "start", false}, {9 * time.Minute, "start-post", false}, {time.Minute, "start-post", true},
	} {
		elapse(step.after, l.starting)
		s.Report("web", "activating", step.sub, "")
		if _, _, found := l.failed(s.State, nil, s.State.Observed()); found != step.fails {
			t.Errorf("after %s more, it has failed: %v", step.after, found)
		}
	}
}

// TestPortThatStaysClosed has a new version without a check that never listens.
func TestPortThatStaysClosed(t *testing.T) {
	t.Parallel()
	s, l := updateOfWeb(t), &Judge{}
	s.Step(0)
	s.Report("web", "activating", "start-post", "")
	for _, want := range []string{"", "It has not opened a port within 2m0s"} {
		if u, _, found := l.failed(s.State, nil, s.State.Observed()); found != (want != "") || !strings.Contains(u.Message, want) {
			t.Errorf("it has failed: %v, with %q, want %q", found, u.Message, want)
		}
		elapse(firstHealth, l.starting)
	}
}

// TestProbation has a new version without a check that crashes after a moment. It must not replace the other instances.
func TestProbation(t *testing.T) {
	t.Parallel()
	s, l := updateOfWeb(t), &Judge{}
	s.Step(0)
	web := s.State.Assignments[1]
	for _, step := range []struct {
		after  time.Duration
		active string
		done   bool
	}{{0, "active", false}, {0, "activating", false}, {planner.Probation, "active", false}, {planner.Probation, "active", true}} {
		elapse(step.after, l.running)
		s.Report("web", step.active, "", "")
		if now := l.Observed(s.State); now.Done(web) != step.done || works(s.State, nil, now) != step.done {
			t.Errorf("%+v: got %+v", step, now.Unproven)
		}
	}
}

// TestOldVersionIsNotBlamed has a node that reports the failure of the new version for a while after the rollback.
func TestOldVersionIsNotBlamed(t *testing.T) {
	t.Parallel()
	for _, failureWasTold := range []bool{true, false} {
		s := updateOfWeb(t)
		s.Step(0)
		s.Report("web", "failed", "failed", "")
		if failureWasTold {
			_, s.State.Told = events.Narrate(s.State, api.Status{}, nil, s.Now)
		}
		s.State.Deployment.Services = s.State.Worked.Services
		s.Step(0)
		for range 3 {
			if _, s.State.Told = events.Narrate(s.State, api.Status{}, nil, s.Now); s.State.Fails(s.State.Assignments[1]) {
				t.Fatal("the old version has failed before it was started")
			}
		}
	}
}

// TestWorksWithoutUnchangedService checks that an update is complete while another service waits for its node. Otherwise, a crash
// could undo the update days later.
func TestWorksWithoutUnchangedService(t *testing.T) {
	t.Parallel()
	s := updateOfWeb(t)
	s.Step(0)
	if works(s.State, nil, s.State.Observed()) {
		t.Error("it works before web is ready")
	}
	s.Report("web", "active", "running", "")
	if !works(s.State, nil, s.State.Observed()) {
		t.Error("it waits for db")
	}
}
