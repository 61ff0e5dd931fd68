package status_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/controller/controllertest"
	"devctl/internal/controller/state"
	"devctl/units"
)

func withFailingLoops(loops ...api.FailingLoop) state.State {
	s := serving()
	controllertest.Record(&s, "worker-1").FailingLoops = loops
	return s
}

var deniedWrite = api.FailingLoop{
	Unit:  units.AgentName,
	Text:  "cannot save, retrying: read-only file system",
	Since: time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC),
}

func TestFailingLoop(t *testing.T) {
	t.Parallel()
	st := statusAfter(withFailingLoops(deniedWrite), 0)
	const want = "on worker-1, devctl has kept failing since 2030-01-02 03:04 UTC: cannot save, retrying: read-only file system; " +
		"see more: devctl logs worker-1 devctl-agent.service"
	if !slices.Equal(st.Problems, []string{want}) || st.Verdict != api.VerdictDegraded {
		t.Errorf("the stack is %s: %q", st.Verdict, st.Problems)
	}
	if !st.Healthy || !st.Settled {
		t.Error("a change that repairs it would have to wait")
	}
}

func TestCausesHideFailingLoops(t *testing.T) {
	t.Parallel()
	disk := func(node string, free int64) func(*state.State) {
		return func(s *state.State) {
			controllertest.Record(s, node).FullDisks = []api.FullDisk{{Size: 10 << 30, Free: free}}
		}
	}
	lose := func(s *state.State) {
		s.Nodes = slices.DeleteFunc(s.Nodes, func(n api.NodeRecord) bool { return n.Name == "worker-2" })
	}
	for name, c := range map[string]struct {
		fault  func(*state.State)
		hidden bool
	}{
		"another node is down":       {lose, true},
		"PostgreSQL is down":         {func(s *state.State) { withPostgres(s, api.CopyReplica) }, true},
		"its disk is full":           {disk("worker-1", 0), true},
		"its proxy fails":            {func(s *state.State) { crash(s, "worker-1", units.ServicesProxyName) }, true},
		"its disk is nearly full":    {disk("worker-1", 900<<20), false},
		"another disk is full":       {disk("worker-2", 0), false},
		"another node's proxy fails": {func(s *state.State) { crash(s, "worker-2", units.ServicesProxyName) }, false},
		"a service fails":            {func(s *state.State) { crash(s, "worker-1", webUnit) }, false},
	} {
		s := withFailingLoops(deniedWrite)
		c.fault(&s)
		st := statusAfter(s, 0)
		if hidden := len(st.Conditions.With(api.CodeLoopFailing)) == 0; hidden != c.hidden {
			t.Errorf("%s: the problems are %q", name, st.Problems)
		}
	}
}

func TestFailingLoopsStayShortAndPlain(t *testing.T) {
	t.Parallel()
	long := api.FailingLoop{Unit: units.AgentName, Text: strings.Repeat("\x1b[2J\n", 1000)}
	s := withFailingLoops(append([]api.FailingLoop{{Unit: "a; reboot"}}, slices.Repeat([]api.FailingLoop{long}, 100)...)...)
	s.Correct()

	got := statusAfter(s, 0).Conditions.With(api.CodeLoopFailing)
	if text := strings.Join(got.Sentences(), ""); len(got) != 4 || len(text) > 2400 || strings.ContainsAny(text, "\x1b\n") {
		t.Errorf("got %q", got)
	}
}
