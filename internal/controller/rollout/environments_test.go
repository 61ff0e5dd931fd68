package rollout

import (
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/controller/controllertest"
	"devctl/internal/controller/status"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/services/environments"
	"devctl/internal/planner"
)

// TestEnvironmentsHaveTheSameJudge gives an environment's service the faults that roll back other owners.
func TestEnvironmentsHaveTheSameJudge(t *testing.T) {
	t.Parallel()
	web := api.Service{Name: "pr1-web", Image: "image:1", Instances: 1, Patience: 120}
	e := api.Environment{Name: "pr1", Services: []api.Service{web}}
	story := controllertest.NewStory(t)
	s := &story.State
	s.Values = kind.Values{}
	judges := &Judges{Term: controllertest.Lead(t)}
	deploy := func() {
		e.Expires = e.Expires.Add(time.Hour)
		environments.Key.Set(s.Values, environments.List{e})
		story.Step(0)
	}
	// after reports the service's state, lets some time pass, and returns whether it is pending and has failed for good.
	after := func(d time.Duration, active, sub string) (pending bool, failure string) {
		t.Helper()
		story.Report(web.Name, active, sub, "its log")
		for range 2 { // the first look starts the time
			if err := judges.passEnvironments(t.Context(), s); err != nil {
				t.Fatal(err)
			}
			j := judges.of(s.For(s.Owners().Environment(e.Name)))
			for _, all := range []timers{j.failing, j.starting, j.running} {
				for unit, since := range all {
					all[unit] = since.Add(-d)
				}
			}
			d = 0
		}
		st := status.OfEnvironment(*s, e)
		if st.Failure != nil && st.Failure.Patience == 0 {
			failure = st.Failure.Log
		}
		return len(st.Pending) > 0 && st.Judged, failure
	}

	deploy()
	if pending, failure := after(time.Minute, "activating", "start-post"); !pending || failure != "" {
		t.Errorf("while it starts, it is pending: %v, %q", pending, failure)
	}
	if _, failure := after(firstHealth, "activating", "start-post"); !strings.Contains(failure, "within 2m0s") {
		t.Errorf("a start that never ends has the failure %q", failure)
	}
	deploy()
	if pending, failure := after(time.Minute, "failed", "failed"); !pending || failure != "" {
		t.Errorf("the next deployment has no time of its own: %v, %q", pending, failure)
	}
	for _, reported := range s.Units {
		for name, u := range reported {
			if u.Failed() {
				u.Crashes = 2
				reported[name] = u
			}
		}
	}
	if got := status.OfEnvironment(*s, e).Failure; got == nil || got.Crashes != 2 {
		t.Errorf("after two crashes, the failure is %+v", got)
	}
	if pending, _ := after(planner.Probation/2, "active", "running"); !pending || !TriesEnvironments(*s) {
		t.Error("it has no probation")
	}
	if pending, _ := after(planner.Probation, "active", "running"); pending || TriesEnvironments(*s) {
		t.Error("it is still on trial after its probation")
	}
	story.Report(web.Name, "failed", "failed", "its log")
	deploy()
	if _, failure := after(3*time.Minute, "failed", "failed"); failure == "" {
		t.Error("an unchanged service that is broken by now is not given up")
	}
}
