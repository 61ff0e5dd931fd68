package deploy

import (
	"context"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/kinds"
	"devctl/internal/ops/opstest"
	"devctl/internal/ops/rollout"
	"devctl/stacks"
)

// withLoss are controllers whose service web has its volume on the disk "old" of main-1.
type withLoss struct {
	*opstest.Controllers
	running api.Deployment
}

var lostPages = map[string]string{"pages": "main-1/old"}

func (c *withLoss) Deploy(_ context.Context, req api.DeployRequest) (api.DeployResponse, error) {
	if err := kinds.CheckLostVolumes(&c.running, req.Deployment.With(api.StackFacts{Volumes: lostPages})); err != nil {
		return api.DeployResponse{}, err
	}
	c.running = req.Deployment
	return api.DeployResponse{Revision: "next", Changed: true}, nil
}

func webOn(disk, image string) api.Target {
	return api.Target{
		Deployment: api.Deployment{
			Nodes: []api.Identity{{Name: "main-1"}}, Disks: map[string]api.Disk{"main-1": {ID: disk}},
			Services: []api.Service{{Name: "web", Image: image, Instances: 1, Volumes: []api.Volume{{Name: "pages"}}}},
		},
		StackFacts: api.StackFacts{Volumes: lostPages},
	}
}

func TestNewMachinesDoNotWaitForALostVolume(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ disk, image, want string }{
		"a new server":           {"old", "web:1", ""},
		"and a new version":      {"old", "web:2", "the machines are ready, but your services keep their versions: volume pages"},
		"only a new version now": {"new", "web:2", "`devctl volume delete pages`"},
	} {
		settled := api.Status{Deployed: "next", Settled: true, Healthy: true}
		controllers := &withLoss{&opstest.Controllers{Statuses: []api.Status{settled}}, webOn(c.disk, "web:1").Deployment}
		stack, _ := opstest.StackOf(controllers.Controllers)
		stack.API = controllers
		d := Deploy{Spec: &stacks.Spec{}, Rollout: rollout.Rollout{Stack: stack, Timeout: time.Minute}}
		_, _, err := d.send(t.Context(), api.DeployRequest{Deployment: webOn("new", c.image).Deployment}, new(controllers.running))
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
		if now := controllers.running; now.Disks["main-1"].ID != "new" || now.Services[0].Image != "web:1" {
			t.Errorf("%s: the stack has %+v", name, now)
		}
	}
}

func TestPreviewNamesNewLosses(t *testing.T) {
	t.Parallel()
	for disk, want := range map[string]int{"old": 1, "new": 0} {
		if got := newLosses(webOn("new", "web:1"), &new(webOn(disk, "web:1")).Deployment); len(got) != want {
			t.Errorf("from the disk %s, it loses %v", disk, got)
		}
	}
}
