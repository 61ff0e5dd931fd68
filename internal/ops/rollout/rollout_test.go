package rollout

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/ops"
)

func TestWhatADeploymentWaitsFor(t *testing.T) {
	t.Parallel()
	lost, booting := []api.NodeStatus{{Name: "main-1", ID: "machine"}}, []api.NodeStatus{{Name: "main-1"}}
	for name, tc := range map[string]struct {
		st                    api.Status
		whole, degraded, want bool
	}{
		"a lost node":               {st: api.Status{Applied: true, Missing: lost}, want: true},
		"the other nodes":           {st: api.Status{Missing: lost}, degraded: true},
		"a lost node, in an update": {st: api.Status{Applied: true, Settled: true, Missing: lost}, whole: true},
		"a node that boots":         {st: api.Status{Applied: true, Settled: true, Missing: booting}},
		"older controllers":         {st: api.Status{Settled: true, Missing: lost}, want: true},
		"a problem of its own":      {st: api.Status{Applied: true}},
		"an earlier problem":        {st: api.Status{Applied: true}, degraded: true, want: true},
	} {
		if got := (Rollout{Whole: tc.whole}).finished(tc.st, api.DeployResponse{Degraded: tc.degraded}); got != tc.want {
			t.Errorf("%s: finished is %v", name, got)
		}
	}
}

func TestJudgeEnvironment(t *testing.T) {
	t.Parallel()
	failing := func(patience int) api.EnvironmentStatus {
		failure := &api.EnvironmentFailure{Service: "web", Patience: patience}
		return api.EnvironmentStatus{State: api.EnvironmentFailing, Judged: true, Failure: failure}
	}
	for name, c := range map[string]struct {
		status       api.EnvironmentStatus
		works, fails bool
	}{
		"starting":               {status: api.EnvironmentStatus{State: api.EnvironmentStarting, Judged: true}},
		"ready before its trial": {status: api.EnvironmentStatus{State: api.EnvironmentReady}},
		"ready":                  {status: api.EnvironmentStatus{State: api.EnvironmentReady, Judged: true}, works: true},
		"crashed":                {status: failing(1)},
		"failed":                 {status: failing(0), fails: true},
		"removed":                {fails: true},
	} {
		if works, err := judgeEnvironment(c.status, time.Now()); works != c.works || (err != nil) != c.fails {
			t.Errorf("%s: got %v, %v", name, works, err)
		}
	}
}

func TestARollbackDoesNotWaitForAKeptDatabase(t *testing.T) {
	t.Parallel()
	starting := api.ServiceStatus{Name: "db", Instances: 1}
	for name, tc := range map[string]struct {
		web  api.ServiceStatus
		done bool
	}{
		"the others run":         {api.ServiceStatus{Name: "web", Instances: 1, Ready: 1}, true},
		"one is not ready":       {api.ServiceStatus{Name: "web", Instances: 1}, false},
		"one is not rolled back": {api.ServiceStatus{Name: "web", Instances: 1, Ready: 1, Outdated: 1}, false},
	} {
		st := api.Status{Services: []api.ServiceStatus{starting, tc.web}, Rollback: &api.Rollback{Kept: "db"}}
		if got := onlyKeptLeft(st); got != tc.done {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

// failedUpgrade is a stack whose database has failed with a new image, which was the only change.
type failedUpgrade struct {
	ops.Controllers
	ready int
}

func (c failedUpgrade) Status(context.Context) (api.Status, error) {
	return api.Status{
		Stack:    "shop",
		Deployed: "new",
		Settled:  true,
		Services: []api.ServiceStatus{{Name: "db", Instances: 1, Ready: c.ready}},
		Rollback: &api.Rollback{Deployed: "new", Service: "db", Kept: "db", Log: "database files are incompatible"},
	}, nil
}

func TestAFailedImageThatMustStayFailsItsDeployment(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		ready int
		want  string
	}{
		"it crashes":       {want: "db failed, so nothing could be rolled back, and db is down:\n    database files are incompatible"},
		"it has recovered": {ready: 1, want: "<nil>"},
	} {
		s := settling{Stack: ops.Stack{Name: "shop", API: failedUpgrade{ready: tc.ready}}, deadline: time.Now().Add(time.Hour)}
		s.Status = func(api.Status) {}

		err := s.poll(t.Context(), api.DeployResponse{Revision: "new"})
		if err != nil {
			err = s.failure(err)
		}
		if !strings.Contains(fmt.Sprint(err), tc.want) {
			t.Errorf("%s: got %v", name, err)
		}
	}
}
