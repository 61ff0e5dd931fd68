package agent

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/agent/readiness"
)

// restartCounter counts as systemd does, which starts at 0 after a requested restart.
type restartCounter struct{ restarts int }

func (c *restartCounter) uptime(context.Context, string) (api.Uptime, error) {
	return api.Uptime{Restarts: c.restarts}, nil
}

func (c *restartCounter) restart(context.Context, string) error {
	c.restarts = 0
	return nil
}

func TestUptimesCountAllRestarts(t *testing.T) {
	t.Parallel()
	const unit, cause = "app-web-1.service", "was restarted, because its check failed"
	assigned := []api.Assignment{
		{Unit: unit, Service: "web", Hash: "first", Instance: &api.Instance{}},
		{Unit: "app-db-1.service", Service: "db", Instance: &api.Instance{}},
	}
	counter := &restartCounter{}
	var notes []string
	u := &uptimes{
		assigned: func() []api.Assignment { return assigned },
		systemd:  counter,
		crashes:  readiness.Crashes(t.TempDir()),
		earlier:  map[instanceVersion]api.Uptime{},
		note: func(_, message string) error {
			notes = append(notes, message)
			return nil
		},
	}
	want := func(restarts int, cause string) {
		t.Helper()
		answer := httptest.NewRecorder()
		u.ServeHTTP(answer, httptest.NewRequest(http.MethodGet, api.PathUptimes+"?service=web", nil))
		var got api.Uptimes
		err := json.Unmarshal(answer.Body.Bytes(), &got)
		if err != nil || len(got) != 1 || got[unit].Restarts != restarts || got[unit].LastExit.Cause != cause {
			t.Errorf("got %s, want %d restarts and the cause %q", answer.Body, restarts, cause)
		}
	}

	counter.restarts = 2
	if err := u.crashes.Add(unit, readiness.Attempt{Ended: time.Now().Add(-time.Minute)}, "ran out of memory"); err != nil {
		t.Fatal(err)
	}
	want(2, "ran out of memory")

	if err := u.restarter(cause)(t.Context(), unit); err != nil {
		t.Fatal(err)
	}
	want(3, cause)
	if !slices.Equal(notes, []string{"web-1 " + cause}) {
		t.Errorf("the log has %q", notes)
	}

	assigned[0].Hash = "second"
	if err := u.crashes.Forget(unit); err != nil {
		t.Fatal(err)
	}
	want(0, "")
}
