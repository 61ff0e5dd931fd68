package controller

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/controller/controllertest"
	"devctl/internal/controller/status"
	"devctl/test/size"
)

// TestWrongClock sets the clock of a worker an hour ahead. The status must name it, and nothing else may change.
func TestWrongClock(t *testing.T) {
	size.Long(t, "it waits for the controllers' timers")
	t.Parallel()
	c := newCluster(t, 1)
	c.control(1, wholeRedis())
	cli := c.admin()
	d := controllertest.Deployment(2, 3)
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
			if !st.Healthy && slices.Equal(st.Problems, []string{status.ClockProblem("worker-2", time.Hour-late).String()}) {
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
