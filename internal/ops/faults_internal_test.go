package ops

import (
	"testing"

	"devctl/api"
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
		if got := (Rollout{whole: tc.whole}).finished(tc.st, api.DeployResponse{Degraded: tc.degraded}); got != tc.want {
			t.Errorf("%s: finished is %v", name, got)
		}
	}
}
