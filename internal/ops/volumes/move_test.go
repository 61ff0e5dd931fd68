package volumes_test

import (
	"context"
	"io"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/ops/opstest"
	"devctl/internal/ops/volumes"
)

// moving are controllers whose task runs a number of times just before they store a move.
type moving struct {
	*opstest.Controllers
	late, runs int64
}

func (c *moving) MoveVolumes(_ context.Context, req api.MoveRequest) error {
	if !req.Check {
		c.runs += c.late
	}
	return nil
}

func (c *moving) Status(context.Context) (api.Status, error) {
	return api.Status{Services: []api.ServiceStatus{{Name: "tidy", Last: &api.RunResult{Number: c.runs}}}}, nil
}

func TestMoveKeepsWhatATaskWrote(t *testing.T) {
	t.Parallel()
	for late, removes := range map[int64]bool{0: true, 1: false} {
		c := &opstest.Controllers{Assigned: api.Assigned{
			Deployment: &api.Deployment{Services: []api.Service{{Name: "tidy", Trigger: &api.Trigger{}, Volumes: []api.Volume{{Name: "data"}}}}},
			StackFacts: api.StackFacts{Volumes: map[string]string{"data": "worker-2"}},
		}}
		stack, _ := opstest.StackOf(c)
		stack.API = &moving{Controllers: c, late: late}
		removed := false
		known, err := volumes.List(t.Context(), stack, func(_ context.Context, node string, argv []string, _ io.Reader, out, _ io.Writer) (int, error) {
			removed = removed || node == "worker-2" && strings.Contains(argv[2], "podman volume rm")
			_, err := io.WriteString(out, strings.Repeat("x", 2048)+strings.Repeat("\x00", 1024))
			return 0, err
		})
		if err != nil {
			t.Fatal(err)
		}
		move, err := known.PlanMove(t.Context(), known.All[0], "worker-1")
		if err != nil {
			t.Fatal(err)
		}
		if err := move.Run(t.Context(), t.TempDir()); removed != removes || (err == nil) != removes {
			t.Errorf("after %d late runs, the old data is removed: %v, with the error %v", late, removed, err)
		}
	}
}
