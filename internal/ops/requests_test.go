package ops_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/api/facts"
)

func TestScale(t *testing.T) {
	t.Parallel()
	workers := func(count int) api.Status {
		return api.Status{Healthy: true, Problems: []string{"too few"}, Nodes: slices.Repeat([]api.NodeStatus{{Role: api.RoleWorker, State: api.NodeReady}}, count)}
	}
	for _, test := range []struct {
		answer     api.WorkersResponse
		count, get int
		want       log
		err        string
	}{
		{api.WorkersResponse{Before: 2}, 4, 4, log{"Scaling stack local from 2 to 4 workers", "Stack local has 4 workers"}, ""},
		{api.WorkersResponse{Before: 4}, 4, 4, log{"Stack local already has 4 workers", "Stack local has 4 workers"}, ""},
		{api.WorkersResponse{Before: 3, Ended: []string{"i-2", "i-3"}}, 1, 1, log{"Scaling stack local from 3 to 1 worker", "AWS terminates i-2, i-3", "Stack local has 1 worker"}, ""},
		{api.WorkersResponse{Before: 2}, 3, 2, log{"Scaling stack local from 2 to 3 workers"},
			"scale to 3 workers: waited 1ms until there are 3 and the stack is healthy:\n  too few\nnext: devctl status shows the workers"},
	} {
		s, shown := stackOf(&controllers{scale: test.answer, statuses: []api.Status{workers(test.answer.Before), workers(test.get)}})
		if got := explained(s.Scale(t.Context(), facts.Of(facts.AWS), test.count, time.Millisecond)); !strings.HasPrefix(got, test.err) || got != "" && test.err == "" {
			t.Errorf("error is %s\nwant %s", got, test.err)
		}
		if !slices.Equal(*shown, test.want) {
			t.Errorf("it showed %q\nwant %q", *shown, test.want)
		}
	}
}

// TestLongWait checks that a long wait says once what is missing.
func TestLongWait(t *testing.T) {
	t.Parallel()
	node := api.NodeStatus{Name: "data-3", State: api.NodeReady}
	joining := api.Status{Problems: []string{"data-3 is silent"}}
	s, shown := stackOf(&controllers{statuses: append(slices.Repeat([]api.Status{joining}, 15), api.Status{Healthy: true, Nodes: []api.NodeStatus{node}})})
	_, err := s.WaitHealthy(t.Context(), api.Identity{Name: node.Name})
	if want := (log{"data-3: waiting until the stack is healthy again:\n  data-3 is silent"}); err != nil || !slices.Equal(*shown, want) {
		t.Errorf("it showed %q, %v", *shown, err)
	}
}
