package provision

import (
	"context"
	"errors"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"

	"devctl/api"
	"devctl/internal/api/takeover"
	"devctl/internal/engine"
	"devctl/internal/ops"
	"devctl/stacks"
)

func TestOnlySilenceBlocksAnUpdate(t *testing.T) {
	t.Parallel()
	silent := &net.OpError{Op: "dial", Err: os.ErrDeadlineExceeded}
	starting := &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
	for err, want := range map[error]bool{
		nil: false, &api.Error{Message: "no quorum"}: false, errors.Join(silent, starting): false, errors.Join(silent, silent): true,
	} {
		if blocked(err) != want {
			t.Errorf("blocked(%v) is not %t", err, want)
		}
	}
}

func TestRepairsNeedNoReach(t *testing.T) {
	t.Parallel()
	for resource, want := range map[[2]string]bool{
		{"SecurityGroupRule", "main-controller-from-admins"}: true,
		{"SecurityGroupRule", "worker-port-80-from-clients"}: false,
		{"Firewall", "main"}:  true,
		{"Droplet", "main-2"}: true,
		{"Droplet", "data-4"}: false,
		{"Route", "internet"}: true,
	} {
		e := engine.Event{Kind: engine.KindPlanned, Op: engine.OpCreate, Type: "cloud:index:" + resource[0], Name: resource[1]}
		if mayRestoreReach(e) != want {
			t.Errorf("%v: want %t", resource, want)
		}
	}
}

func TestRenewalOnlyChangesMachines(t *testing.T) {
	t.Parallel()
	last := &stacks.Outputs{Nodes: map[string]string{"data-1": "10.0.0.2"}}
	for change, allowed := range map[string]bool{
		"replace Droplet data-1": true, "create Droplet data-1": true, "update SpacesBucketObject mains": true,
		"update ProjectResources data": true, "same Firewall main": true,
		"delete Droplet data-1": false, "create Droplet data-2": false, "create Volume disk-data-1": false,
		"update Firewall main": false, "replace SpacesBucketObject data-config": false,
	} {
		words := strings.Fields(change)
		planned := []engine.Event{{Kind: engine.KindPlanned, Op: engine.Op(words[0]), Type: words[1], Name: words[2]}}
		if err := checkOnlyMachines(planned, last); allowed != (err == nil) {
			t.Errorf("%s: %v", change, err)
		}
	}
}

type threeDroplets struct {
	ops.Controllers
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
	u.up.Last = ops.Last{
		Outputs: func(context.Context) (*stacks.Outputs, error) { return &stacks.Outputs{}, nil },
		Connect: func(*stacks.Outputs) (ops.Stack, error) { return ops.Stack{API: &c}, nil },
	}
	if u.takeOver(t.Context()); c.got.Secrets[takeover.Secret] != "2 3" || c.got.Base != "seen" {
		t.Errorf("the controllers got %v for the revision %q", c.got.Secrets, c.got.Base)
	}
}
