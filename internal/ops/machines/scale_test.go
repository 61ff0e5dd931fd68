package machines_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/api/facts"
	"devctl/internal/ops/machines"
	"devctl/internal/ops/opstest"
)

func TestScale(t *testing.T) {
	t.Parallel()
	workers := func(count int) api.Status {
		return api.Status{Healthy: true, Problems: []string{"too few"}, Nodes: slices.Repeat([]api.NodeStatus{{Role: api.RoleWorker, State: api.NodeReady}}, count)}
	}
	for _, test := range []struct {
		answer     api.WorkersResponse
		count, get int
		want       opstest.Log
		err        string
	}{
		{api.WorkersResponse{Before: 2}, 4, 4, opstest.Log{"Scaling stack local from 2 to 4 workers", "Stack local has 4 workers"}, ""},
		{api.WorkersResponse{Before: 4}, 4, 4, opstest.Log{"Stack local already has 4 workers", "Stack local has 4 workers"}, ""},
		{api.WorkersResponse{Before: 3, Ended: []string{"i-2", "i-3"}}, 1, 1, opstest.Log{"Scaling stack local from 3 to 1 worker", "AWS terminates i-2, i-3", "Stack local has 1 worker"}, ""},
		{api.WorkersResponse{Before: 2}, 3, 2, opstest.Log{"Scaling stack local from 2 to 3 workers"},
			"scale to 3 workers: waited 1ms until there are 3 and the stack is healthy:\n  too few\nnext: devctl status shows the workers"},
	} {
		s, shown := opstest.StackOf(&opstest.Controllers{Scale: test.answer, Statuses: []api.Status{workers(test.answer.Before), workers(test.get)}})
		if got := opstest.Explained(machines.Scale(t.Context(), s, facts.Of(facts.AWS), test.count, time.Millisecond)); !strings.HasPrefix(got, test.err) || got != "" && test.err == "" {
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
	s, shown := opstest.StackOf(&opstest.Controllers{Statuses: append(slices.Repeat([]api.Status{joining}, 15), api.Status{Healthy: true, Nodes: []api.NodeStatus{node}})})
	_, err := machines.WaitHealthy(t.Context(), s, api.Identity{Name: node.Name})
	if want := (opstest.Log{"data-3: waiting until the stack is healthy again:\n  data-3 is silent"}); err != nil || !slices.Equal(*shown, want) {
		t.Errorf("it showed %q, %v", *shown, err)
	}
}
