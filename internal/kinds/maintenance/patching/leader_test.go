package patching

import (
	"slices"
	"testing"

	"devctl/api"
)

func TestTheServerOfAPrimaryComesLast(t *testing.T) {
	t.Parallel()
	cache := api.RedisServer{Name: "cache", Replicas: 1, Primary: 1}
	d := api.Target{
		Nodes:   []api.Identity{{Name: "main-1"}, {Name: "main-2"}},
		Servers: []api.RedisServer{cache},
	}
	current := []api.Assignment{
		{Node: "main-1", Service: cache.Service(), Instance: &api.Instance{Number: 1}},
		{Node: "main-2", Service: cache.Service(), Instance: &api.Instance{Number: 2}},
	}
	if got, err := queue(d, current, nil); err != nil || !slices.Equal(got, []string{"main-2", "main-1"}) {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestOnlyServicesThatBrokeBeforeTheFirstTurnAreIgnored(t *testing.T) {
	t.Parallel()
	st := api.Status{Services: []api.ServiceStatus{
		{Name: "works", Instances: 2, Ready: 2},
		{Name: "down", Instances: 1},
		{Name: "between-crashes", Instances: 1, Ready: 1, Pending: &api.UnitStatus{Cause: "it has crashed"}},
	}}
	m := api.Maintenance{Step: api.StepWait}
	if got := brokenBefore(m, st); !slices.Equal(got, []string{"down", "between-crashes"}) {
		t.Errorf("before the first turn: %q", got)
	}

	m.Done = []string{"main-1 has rebooted"}
	if got := brokenBefore(m, st); len(got) > 0 {
		t.Errorf("after the first turn: %q", got)
	}
}
