package view

import (
	"io"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/cli/progress"
)

func TestWaitNamesWhatComesFirst(t *testing.T) {
	t.Parallel()
	image := api.UnitStatus{Name: "devctl-image-postgres.service", Active: "activating"}
	shop := []api.PostgresServer{{Name: "shop"}}
	for want, st := range map[string]api.Status{
		"main-1 to load images": {Postgres: shop, Nodes: []api.NodeStatus{{Name: "main-1", Units: []api.UnitStatus{image}}}},

		"PostgreSQL server shop to start": {Postgres: shop},
		"web":                             {},
	} {
		st.Services = []api.ServiceStatus{{Name: "web", Instances: 2}}
		if got := briefWait(st); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestCauseOfAStartingInstance(t *testing.T) {
	t.Parallel()
	starting := &api.UnitStatus{Active: "activating", Cause: "web does not listen on port 80"}
	got := pendingCause(api.ServiceStatus{Name: "web", Instances: 2, Ready: 1, Pending: starting})
	if want := "the next instance does not listen on port 80 yet"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestLogOfSlowStartNeedsAttention(t *testing.T) {
	t.Parallel()
	now := time.Now()
	show := progress.New(io.Discard, progress.Options{Now: func() time.Time { return now }})
	defer show.Close()

	web := api.ServiceStatus{Name: "web", Pending: &api.UnitStatus{Active: "activating", Message: "booting"}}
	for waited, want := range map[time.Duration]bool{time.Second: false, time.Minute: true} {
		r := Rollout{show: show, begun: now.Add(-waited)}
		if got := r.needsAttention(web); got != want {
			t.Errorf("after %s: got %v", waited, got)
		}
	}
}
