package volumes_test

import (
	"context"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/ops/opstest"
	"devctl/internal/ops/volumes"
)

// moving are controllers whose move ends with a problem, or without one.
type moving struct {
	*opstest.Controllers
	problem string
	started api.MoveRequest
}

func (*moving) MoveVolumes(context.Context, api.MoveRequest) error { return nil }

func (c *moving) StartMove(_ context.Context, req api.MoveRequest) (api.Drop, error) {
	c.started = req
	return api.Drop{Step: api.DropWaiting}, nil
}

func (c *moving) Drops(context.Context) ([]api.Drop, error) {
	if c.problem != "" {
		return []api.Drop{{Step: api.DropFailed, Problem: c.problem}}, nil
	}
	return []api.Drop{{Step: api.DropDone}}, nil
}

func TestAMoveFollowsTheControllers(t *testing.T) {
	t.Parallel()
	for _, problem := range []string{"", "the disk is broken"} {
		db := api.Service{Name: "db", Volumes: []api.Volume{{Name: "data"}, {Name: "log"}}}
		c := &moving{problem: problem, Controllers: &opstest.Controllers{Statuses: []api.Status{{}}, Assigned: api.Assigned{
			Deployment: &api.Deployment{Services: []api.Service{db}},
			StackFacts: api.StackFacts{Volumes: map[string]string{"data": "old", "log": "old"}},
		}}}
		stack, _ := opstest.StackOf(c.Controllers)
		stack.API = c
		known, err := volumes.List(t.Context(), stack)
		if err != nil {
			t.Fatal(err)
		}
		move, err := known.PlanMove(t.Context(), known.All[0], "new")
		if err != nil {
			t.Fatal(err)
		}

		err = move.Run(t.Context(), stack.Show)
		if got := strings.Join(c.started.Names, " "); got != "data log" || (err == nil) != (problem == "") {
			t.Errorf("with the problem %q, it moves %q: %v", problem, got, err)
		}
		if err != nil && !strings.Contains(opstest.Explained(err), "which stays on old: the disk is broken") {
			t.Errorf("the error is %v", err)
		}
	}
}
