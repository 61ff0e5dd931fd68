package rollout

import (
	"testing"
	"time"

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
		if got := (Rollout{Whole: tc.whole}).finished(tc.st, api.DeployResponse{Degraded: tc.degraded}); got != tc.want {
			t.Errorf("%s: finished is %v", name, got)
		}
	}
}

func TestEnvironmentTrial(t *testing.T) {
	t.Parallel()
	states := map[rune]api.EnvironmentStatus{
		'.': {State: api.EnvironmentStarting},
		'r': {State: api.EnvironmentReady},
		'c': {State: api.EnvironmentFailing, Failure: &api.EnvironmentFailure{Service: "web", Patience: 4}},
		't': {State: api.EnvironmentFailing, Failure: &api.EnvironmentFailure{Service: "migrate"}},
		'-': {},
		'R': {State: api.EnvironmentReady, Judged: true},
		'C': {State: api.EnvironmentFailing, Judged: true, Failure: &api.EnvironmentFailure{Service: "web", Patience: 1}},
		'F': {State: api.EnvironmentFailing, Judged: true, Failure: &api.EnvironmentFailure{Service: "web"}},
		'1': {State: api.EnvironmentFailing, Failure: &api.EnvironmentFailure{Service: "web", Patience: 120, Crashes: 1}},
		'3': {State: api.EnvironmentFailing, Failure: &api.EnvironmentFailure{Service: "web", Patience: 120, Crashes: 3}},
	}
	// Each character is one second, and only the last one decides.
	for seconds, works := range map[string]bool{
		"..rrrrrrrrrrr": true, "rrc.rrrrrrrrrrr": true, "crcrc": false, ".t": false, ".-": false, "11.3": false,
		".CCCR": true, ".CCCF": false,
	} {
		trial := newEnvironmentTrial([]api.Service{{Name: "web", Instances: 1}})
		for at, state := range seconds {
			done, err := trial.judge(states[state], time.Unix(int64(at), 0))
			if last := at == len(seconds)-1; done != (last && works) || (err != nil) != (last && !works) {
				t.Errorf("%s, second %d: %v, %v", seconds, at, done, err)
			}
		}
	}
}
