package controller

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
)

func TestClocks(t *testing.T) {
	t.Parallel()
	names := []string{"main-1", "main-2", "main-3", "data-1"}
	for name, tc := range map[string]struct {
		beats  [][]time.Duration // how far each node's clock is ahead of the leader's, in each round
		before map[string]time.Duration
		want   map[string]time.Duration
	}{
		"all are right":            {beats: [][]time.Duration{{0, -time.Second, -2 * time.Second, 0}}},
		"an hour ahead":            {beats: [][]time.Duration{{0, 0, 0, time.Hour}}, want: map[string]time.Duration{"data-1": time.Hour}},
		"an hour behind":           {beats: [][]time.Duration{{0, 0, 0, -time.Hour}}, want: map[string]time.Duration{"data-1": -time.Hour}},
		"the leader's":             {beats: [][]time.Duration{{0, -time.Hour, -time.Hour, -time.Hour}}, want: map[string]time.Duration{"main-1": time.Hour}},
		"one late heartbeat":       {beats: [][]time.Duration{{0, 0, 0, 0}, {0, 0, 0, -time.Minute}}},
		"it jumps":                 {beats: [][]time.Duration{{0, 0, 0, 0}, {0, 0, 0, time.Minute}}, want: map[string]time.Duration{"data-1": time.Minute}},
		"it jumps, and is set":     {beats: [][]time.Duration{{0, 0, 0, time.Minute}, {0, 0, 0, 0}, {0, 0, 0, 0}}},
		"nearly as it was":         {beats: [][]time.Duration{{0, 0, 0, time.Hour}}, before: map[string]time.Duration{"data-1": time.Hour - time.Second}, want: map[string]time.Duration{"data-1": time.Hour - time.Second}},
		"most have not been heard": {beats: [][]time.Duration{{0, time.Hour}}, before: map[string]time.Duration{"main-2": time.Hour}, want: map[string]time.Duration{"main-2": time.Hour}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var c clocks
			var nodes []api.NodeRecord
			for _, n := range names {
				nodes = append(nodes, api.NodeRecord{Identity: api.Identity{Name: n}})
			}
			for _, ahead := range tc.beats {
				for i := range ahead {
					nodes[i].LastHeartbeat = noon.Add(ahead[i])
					c.hear(nodes[i], noon)
				}
			}
			if diff := cmp.Diff(tc.want, c.wrong(nodes, tc.before)); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}

// TestWrongClock sets the clock of a worker an hour ahead. The status must name it, and nothing else may change.
func TestWrongClock(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.control(1, wholeRedis())
	cli := c.admin()
	d := testDeployment(2, 3)
	agents := startAgents(t, c, d.Nodes)
	if _, err := cli.Deploy(t.Context(), api.DeployRequest{Deployment: d, Secrets: testSecrets}); err != nil {
		t.Fatal(err)
	}
	eventuallyStatus(t, cli, settled)
	set := func(ahead time.Duration) {
		agents["worker-2"].mu.Lock()
		defer agents["worker-2"].mu.Unlock()
		agents["worker-2"].ahead = ahead
	}
	set(time.Hour)
	st := eventuallyStatus(t, cli, func(st api.Status) error {
		for _, late := range []time.Duration{0, time.Second, -time.Second} { // as heartbeats are on a busy machine
			if !st.Healthy && slices.Equal(st.Problems, []string{clockProblem("worker-2", time.Hour-late)}) {
				return nil
			}
		}
		return fmt.Errorf("the problems are %q, want only the clock", st.Problems)
	})
	if !st.Settled || st.Endpoint.Holder != "worker-1" {
		t.Errorf("settled %t, the endpoint is held by %q", st.Settled, st.Endpoint.Holder)
	}
	for _, n := range st.Nodes {
		if age := time.Since(n.LastHeartbeat); age.Abs() > time.Minute {
			t.Errorf("%s was heard %v ago", n.Name, age)
		}
	}
	set(0)
	eventuallyStatus(t, cli, settled)
}
