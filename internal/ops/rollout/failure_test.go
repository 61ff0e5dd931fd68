package rollout

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/api/facts"
	"devctl/internal/ops"
	"devctl/internal/ops/opstest"
)

func TestUnfinishedLeavesOutEnvironments(t *testing.T) {
	t.Parallel()
	stopping := api.UnitStatus{Name: "app-web-jobs-1.service", Active: "deactivating", Sub: "stop"}
	broken := api.UnitStatus{Name: "app-pr1-web-1.service", Active: "failed", Cause: "pr1-web exited"}
	items, more := unfinished(api.Status{
		Services: []api.ServiceStatus{{Name: "web"}, {Name: "web-jobs"}, {Name: "pr1-web", Environment: "pr1"}},
		Nodes:    []api.NodeStatus{{Name: "worker-1", Units: []api.UnitStatus{stopping, broken}}},
		Conditions: api.Conditions{
			api.CodeServiceDown.Of("pr1-web", "service pr1-web is down"),
			{Node: "worker-1", Unit: broken.Name, Message: "on worker-1, pr1-web exited"},
			{Node: "worker-1", Unit: stopping.Name, Message: stopping.On("worker-1")},
		},
	})
	want := []string{"web-jobs on worker-1 is still stopping, which may take its stop_grace_period"}
	if !slices.Equal(items, want) || more != "logs web-jobs" {
		t.Errorf("got %q and %q", items, more)
	}
}

func TestFailureNamesASilentServer(t *testing.T) {
	t.Parallel()
	s := settling{
		Stack:   ops.Stack{Name: "shop"},
		last:    api.Status{Stack: "shop", Problems: []string{"an image is still loading"}},
		silence: &ops.SilenceError{Who: "main-1", For: 3 * time.Minute, Err: context.DeadlineExceeded},
	}
	const want = `deploy on stack "shop": main-1 has not answered for 3m, so the result is unknown`
	if err := s.failure(context.DeadlineExceeded); err.Error() != want {
		t.Errorf("got %q, want %q", err, want)
	}
}

func TestSilentServersNameTheFirewall(t *testing.T) {
	t.Parallel()
	for provider, want := range map[string]bool{facts.Servers: true, facts.AWS: false, "": false} {
		s := settling{Provider: provider}
		got := opstest.Explained(s.failure(context.DeadlineExceeded))
		if strings.Contains(got, "next: open TCP port 9443 in the firewall of your hosting company") != want {
			t.Errorf("on %q: got %s", provider, got)
		}
	}
}

func TestRollbackNamesWhatIsDown(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		ready int // of db
		kept  string
		want  string
	}{
		"all is as before":     {ready: 1, want: "web failed, so all of your services run as before:"},
		"a service stays down": {want: "web failed, so your services were rolled back, and db is down:"},
		"a database is kept":   {ready: 1, kept: "db", want: "your services, except for db, were rolled back:"},
		"it is kept and down":  {kept: "db", want: "and db is down:\n    its log\n  The new version of db stays"},
	} {
		services := []api.ServiceStatus{{Name: "db", Instances: 1, Ready: tc.ready}, {Name: "web", Instances: 1, Ready: 1}}
		s := settling{
			last:   api.Status{Deployed: "before", Services: services},
			undone: &api.Rollback{Service: "web", Log: "its log", Kept: tc.kept},
		}
		if err := s.failure(errUndone); !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%s: got %q", name, err)
		}
	}
}

func TestRollbackSkipsAFailedRelease(t *testing.T) {
	t.Parallel()
	history := api.History{Services: api.ServiceVersions{"web": "b"}, Releases: []api.Release{
		{Number: 1, Services: api.ServiceVersions{"web": "a"}},
		{Number: 2, Services: api.ServiceVersions{"web": "b"}},
		{Number: 3, Services: api.ServiceVersions{"web": "c"}, Failed: "web"},
		{Number: 4, Services: api.ServiceVersions{"web": "b"}},
	}}
	for asked, want := range map[int]int{0: 1, 3: 3} {
		if got, err := ChooseRelease(history, asked); err != nil || got.Number != want {
			t.Errorf("for %d: got release %d (%v), want %d", asked, got.Number, err, want)
		}
	}
}
