package api

import (
	"encoding/json"
	"net/http"
	"slices"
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

// TestStatusWithoutCodes has the sentences of 0.7.0 for which commands wait.
func TestStatusWithoutCodes(t *testing.T) {
	t.Parallel()
	const redis = "Redis server cache is down: its primary on worker-1 does not run; see why: devctl redis show cache"
	const postgres = "PostgreSQL server shop: it has no primary; see why: devctl logs shop_postgres"
	const volume = "volume data of web, jobs is lost with the old disk of worker-1; run `devctl env delete pr1`"
	const order = "shop.test waits for a certificate that browsers trust, from Let's Encrypt"
	st := Status{
		Verdict: VerdictDown,
		Problems: []string{
			redis, postgres, volume, "worker-2 has been silent for 20s",
			"a.test has no certificate that browsers trust yet: it has no DNS record",
			"the certificate of b.test was not renewed, and expires on 2027-01-31: it has no DNS record",
			"clients cannot verify your certificate of c.test, because it lacks the certificate of its issuer", order,
		},
		Outages: []string{redis, postgres, volume},
		Notes:   []string{order},
		Kinds: []KindStatus{
			{Name: OneCopyRow, Text: "Redis server cache is on main-1, until a replica has its data"},
			{Name: "https", Text: "0/1 certificates from Let's Encrypt"},
		},
	}
	before := st
	st.addCodes()

	var got []string
	for _, c := range st.Conditions {
		got = append(got, string(c.Severity)+" "+string(c.Code)+" "+c.Subject)
	}
	want := []string{
		"down redis-down cache", "down postgres-down shop", "down volume-lost data", "degraded unknown ",
		"degraded https-unissued a.test", "degraded https-unissued b.test", "degraded https-incomplete c.test",
		"note https-ordering shop.test",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("the conditions (-want +got):\n%s", diff)
	}
	if st.Healthy || st.Verdict != VerdictDown || !slices.Equal(st.Problems, before.Problems) {
		t.Errorf("what the controller has said has changed: %+v", st)
	}
	if !st.ACME || !st.Kinds[0].Waits || st.Kinds[1].Waits {
		t.Errorf("ACME is %v, and the rows are %+v", st.ACME, st.Kinds)
	}
}

func TestStatusWithCodesStays(t *testing.T) {
	t.Parallel()
	sent := Status{Kinds: []KindStatus{{Name: "https", Text: "1/1 certificates from another wording"}}}
	sent.Add()
	text, err := json.Marshal(sent)
	if err != nil {
		t.Fatal(err)
	}

	var got Status
	if err := json.Unmarshal(text, &got); err != nil {
		t.Fatal(err)
	}
	got.addCodes()
	if diff := cmp.Diff(sent, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestErrorsWithoutCodes(t *testing.T) {
	t.Parallel()
	for message, want := range map[string]Error{
		"there is no /v1/run":                                     {Code: ErrorNoRoute},
		"there is no service web":                                 {},
		"etcd has no quorum; members that respond: main-1":        {Code: ErrorNoQuorum},
		"volume data of web is lost with the old disk of data-1;": {Code: ErrorVolumeLost},
		`cannot read the request: json: unknown field "gpus"`:     {Code: ErrorUnknownField, Field: "gpus"},
	} {
		got := Error{Status: http.StatusBadRequest, Message: message}
		got.addCode("/v1/run")
		if got.Code != want.Code || got.Field != want.Field {
			t.Errorf("%q has the code %q and the field %q", message, got.Code, got.Field)
		}
	}
}
