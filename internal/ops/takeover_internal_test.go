package ops

import (
	"context"
	"testing"

	"devctl/api"
	"devctl/internal/api/takeover"
	"devctl/internal/engine"
	"devctl/stacks"
)

type threeDroplets struct {
	Controllers
	got api.DeployRequest
}

func (*threeDroplets) Close() {}

func (*threeDroplets) Status(context.Context) (api.Status, error) {
	return api.Status{Nodes: []api.NodeStatus{{Name: "main-1", ID: "1"}, {Name: "data-1", ID: "2"}}, Missing: []api.NodeStatus{{Name: "data-2", ID: "3"}}}, nil
}

func (*threeDroplets) Assignments(context.Context) (api.Assigned, error) {
	return api.Assigned{Deployment: &api.Deployment{}, Deployed: "seen"}, nil
}

func (c *threeDroplets) Deploy(_ context.Context, req api.DeployRequest) (api.DeployResponse, error) {
	c.got = req
	return api.DeployResponse{}, nil
}

func TestTakeOver(t *testing.T) {
	t.Parallel()
	var c threeDroplets
	var u Update
	for name, op := range map[string]engine.Op{"main-1": engine.OpUpdate, "data-1": engine.OpReplace, "data-2": engine.OpCreate} {
		u.events = append(u.events, engine.Event{Type: "digitalocean:index/droplet:Droplet", Name: name, Op: op})
	}
	u.up.Previewer.Spec = &stacks.Spec{Provider: stacks.ProviderDigitalOcean}
	u.up.Previewer.Spec.DigitalOcean.ManageDroplets = true
	u.up.Last = Last{
		Outputs: func(context.Context) (*stacks.Outputs, error) { return &stacks.Outputs{}, nil },
		Connect: func(*stacks.Outputs) (Stack, error) { return Stack{API: &c}, nil },
	}
	if u.takeOver(t.Context()); c.got.Secrets[takeover.Secret] != "2 3" || c.got.Base != "seen" {
		t.Errorf("the controllers got %v for the revision %q", c.got.Secrets, c.got.Base)
	}
}
