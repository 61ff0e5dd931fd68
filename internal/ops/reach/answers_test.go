package reach

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"devctl/api"
	"devctl/internal/ops"
)

func TestFailing(t *testing.T) {
	t.Parallel()
	fine := api.ServiceStatus{Name: "web", URLs: []string{"https://shop.test"}}
	undecided, failing := fine, fine
	undecided.LastFailed = true
	failing.Failing = true
	ofAnotherApp := failing
	ofAnotherApp.App = "wiki"
	broken := fine
	broken.Pending = &api.UnitStatus{Active: "active", Sub: api.SubError, Cause: "web answers GET / with status 500"}
	const problem = "web answers nearly all requests for https://shop.test with a status of 5xx; see why: devctl logs web"
	for name, tc := range map[string]struct {
		first, later api.ServiceStatus
		want         string
		waits        time.Duration
		fails        bool
	}{
		"no errors":        {first: fine},
		"only errors":      {first: failing, want: problem},
		"more errors":      {first: undecided, later: failing, want: problem, waits: pause},
		"it recovers":      {first: undecided, later: fine, waits: pause},
		"no more answers":  {first: undecided, later: undecided, waits: answerPatience},
		"another app":      {first: ofAnotherApp},
		"it never answers": {first: broken, later: broken, waits: answerPatience, fails: true},
		"it is repaired":   {first: broken, later: fine, waits: pause},
	} {
		synctest.Test(t, func(t *testing.T) {
			later := api.Status{Services: []api.ServiceStatus{tc.later}}
			stack := ops.Stack{API: world{status: func() api.Status { return later }}, After: time.After}
			begun := time.Now()
			got, err := Failing(t.Context(), stack, api.Status{Services: []api.ServiceStatus{tc.first}}, "")
			if waited := time.Since(begun); strings.Join(got, "\n") != tc.want || waited != tc.waits {
				t.Errorf("%s: got %q after %s", name, got, waited)
			}
			if (err != nil) != tc.fails || tc.fails && !strings.Contains(err.Error(), broken.Pending.Cause) {
				t.Errorf("%s: the error is %v", name, err)
			}
		})
	}
}
