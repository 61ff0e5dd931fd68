package api

import (
	"fmt"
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
		got.Groups = nil
		if diff := cmp.Diff(c.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestManySubjectsAreOneEntry(t *testing.T) {
	t.Parallel()
	var st Status
	for i := range 81 {
		host := fmt.Sprintf("h%d.test", i)
		st.Add(CodeHTTPSUnissued.Of(host, "%s has no certificate", host).WithNext("ca.test is down"))
	}
	for i := range 5 { // one subject
		st.Add(CodeUnitFailing.Of("worker-1", "unit %d fails", i))
	}
	for _, name := range []string{"a", "b", "c"} {
		st.Add(CodeServiceDown.Of(name, "%s is down", name))
	}

	want := []string{
		"a is down", "b is down", "c is down",
		"81 hosts (h0.test, h1.test, h10.test and 78 more), for example: h0.test has no certificate; ca.test is down",
		"unit 0 fails", "unit 1 fails", "unit 2 fails", "unit 3 fails", "unit 4 fails",
	}
	if diff := cmp.Diff(want, st.Problems); diff != "" {
		t.Fatalf("(-want +got):\n%s", diff)
	}
	if hosts := st.Groups[3]; len(hosts.Subjects) != 81 || hosts.Subject != "" || len(st.Conditions) != 89 {
		t.Errorf("%d conditions have the group %+v", len(st.Conditions), hosts)
	}
}
