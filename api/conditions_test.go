package api

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestFieldsFollowFromConditions(t *testing.T) {
	t.Parallel()
	note := CodeNodeDrained.Of("worker-1", "drained").WithNext("undo it")
	reload := CodeUnitChanging.Of("worker-1", "reloads")
	task := CodeTaskFailed.Of("nightly", "failed")
	outage := CodeServiceDown.Of("web", "down")
	later := Condition{Code: "of-a-later-release", Severity: "urgent", Message: "new"}

	for name, c := range map[string]struct {
		all  Conditions
		want Status
	}{
		"none":   {nil, Status{Verdict: VerdictHealthy, Healthy: true, Problems: []string{}}},
		"a task": {Conditions{task}, Status{Verdict: VerdictDegraded, Healthy: true, Problems: []string{"failed"}}},
		"planned work only makes machines wait": {
			Conditions{reload}, Status{Verdict: VerdictHealthy, Problems: []string{"reloads"}, Notes: []string{"reloads"}},
		},
		"the worst come first": {Conditions{note, task, outage}, Status{
			Verdict: VerdictDown, Healthy: true, Problems: []string{"down", "failed", "drained; undo it"},
			Outages: []string{"down"}, Notes: []string{"drained; undo it"},
		}},
		"an unknown severity": {Conditions{later}, Status{Verdict: VerdictDegraded, Healthy: true, Problems: []string{"new"}}},
	} {
		var got Status
		got.Add(c.all...)
		if got.Conditions == nil || len(got.Conditions) != len(c.all) {
			t.Errorf("%s: the conditions are %#v", name, got.Conditions)
		}

		got.Conditions = nil
		if diff := cmp.Diff(c.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}
