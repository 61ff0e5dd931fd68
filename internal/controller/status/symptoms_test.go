package status_test

import (
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/controller/controllertest"
	"devctl/internal/controller/state"
	"devctl/internal/controller/status"
)

// TestSymptomsOfAReadyService checks that they appear in the status, and that no change of machines waits for them.
func TestSymptomsOfAReadyService(t *testing.T) {
	t.Parallel()
	const limit = 200 << 20
	kill := func(limit int64) func(*state.State) {
		return func(s *state.State) {
			kills := api.MemoryKills{Service: "web", Count: 2, Last: controllertest.Noon, Limit: limit}
			controllertest.Record(s, "worker-1").OutOfMemory = []api.MemoryKills{kills}
		}
	}
	for name, tc := range map[string]struct {
		change  func(*state.State)
		verdict api.Verdict
		problem string
	}{
		"kills at the limit": {kill(limit), api.VerdictHealthy, "on worker-1, 2 processes of web were killed at its " +
			"memory limit of 200 MiB, last at 12:00:00 UTC; raise its mem_limit, or see when it happens: devctl logs web"},
		"kills on a full node": {kill(0), api.VerdictHealthy, "on worker-1, 2 processes of web were killed because " +
			"the node ran out of memory, last at 12:00:00 UTC; see what takes the memory: devctl top"},
		"kills at an earlier limit": {kill(limit / 2), api.VerdictHealthy, ""},
		"nearly only errors": {
			func(s *state.State) { controllertest.Record(s, "worker-1").Failing = []string{"web"} }, api.VerdictDegraded,
			"web answers nearly all requests for https://shop.test with a status of 5xx; see why: devctl logs web",
		},
		"a few errors": {
			func(s *state.State) { controllertest.Record(s, "worker-1").LastFailed = []string{"web"} }, api.VerdictHealthy, "",
		},
		"errors at a proxy that has lost the endpoint": {
			func(s *state.State) { controllertest.Record(s, "worker-2").Failing = []string{"web"} }, api.VerdictHealthy, "",
		},
	} {
		s := serving()
		s.Deployment.Services[0].Memory = limit
		settle(&s)
		tc.change(&s)
		st := status.WithVerdict(status.Of(s, controllertest.Stack, controllertest.Noon), s, controllertest.Noon, nil)
		if st.Verdict != tc.verdict || !st.Healthy || strings.Join(st.Problems, "\n") != tc.problem {
			t.Errorf("%s: the verdict is %s, healthy is %v, and the problems are %q", name, st.Verdict, st.Healthy, st.Problems)
		}
		if failing := st.Services[0].Failing; failing != (tc.verdict == api.VerdictDegraded) {
			t.Errorf("%s: failing is %v", name, failing)
		}
	}
}
