package ops_test

import (
	"context"
	"io"
	"strings"
	"testing"

	"devctl/api"
)

// moving are controllers whose task runs a number of times just before they store a move.
type moving struct {
	*controllers
	late, runs int64
}

func (c *moving) MoveVolumes(_ context.Context, req api.MoveRequest) error {
	if !req.Check {
		c.runs += c.late
	}
	return nil
}

func (c *moving) Status(context.Context) (api.Status, error) {
	return api.Status{Services: []api.ServiceStatus{{Name: "tidy", Last: &api.RunResult{Run: api.Run{Number: c.runs}}}}}, nil
}

func TestMoveKeepsWhatATaskWrote(t *testing.T) {
	t.Parallel()
	for late, removes := range map[int64]bool{0: true, 1: false} {
		c := &controllers{assigned: api.Assigned{
			Volumes:    map[string]string{"data": "worker-2"},
			Deployment: &api.Deployment{Services: []api.Service{{Name: "tidy", Trigger: &api.Trigger{}, Volumes: []api.Volume{{Name: "data"}}}}},
		}}
		stack, _ := stackOf(c)
		stack.API = &moving{controllers: c, late: late}
		removed := false
		volumes, err := stack.Volumes(t.Context(), func(_ context.Context, node string, argv []string, _ io.Reader, out, _ io.Writer) (int, error) {
			removed = removed || node == "worker-2" && strings.Contains(argv[2], "podman volume rm")
			_, err := io.WriteString(out, strings.Repeat("x", 2048)+strings.Repeat("\x00", 1024))
			return 0, err
		})
		if err != nil {
			t.Fatal(err)
		}
		move, err := volumes.PlanMove(t.Context(), volumes.All[0], "worker-1")
		if err != nil {
			t.Fatal(err)
		}
		if err := move.Run(t.Context(), t.TempDir()); removed != removes || (err == nil) != removes {
			t.Errorf("after %d late runs, the old data is removed: %v, with the error %v", late, removed, err)
		}
	}
}
