package provision

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"devctl/api"
	"devctl/api/facts"
	"devctl/internal/api/directory"
	"devctl/internal/clouds/driver"
	"devctl/internal/engine"
	"devctl/internal/ops"
	"devctl/internal/ops/deploy"
	"devctl/internal/ops/resources"
	"devctl/internal/ops/stackstate"
	"devctl/stacks"
)

// Renewal replaces a machine where only the engine can create one. Unlike an update, it applies no other change of
// the spec and deploys no services. It also creates the machines that an interrupted roll has deleted.
type Renewal struct {
	Up      Up     // its engine replaces the node
	Node    string // or "", to create only the missing machines
	Ask     func(context.Context) error
	Operate stackstate.Operate
	Timeout time.Duration // for a controller to answer
}

// Run returns the new outputs when the controllers know the addresses in them.
func (r Renewal) Run(ctx context.Context, last *stacks.Outputs) (*stacks.Outputs, error) {
	r.Up.Previewer.Deployment = func(context.Context) deploy.Redeployment { return deploy.Redeployment{} }
	approval := Approval{Ask: r.Ask, Show: func(found Preview) (bool, error) {
		return r.Node == "" && !found.Idle, checkOnlyMachines(found.Events, last)
	}}
	if r.Node != "" {
		approval.Allowed = []string{r.Node}
	}
	update, err := r.Up.Approve(ctx, approval)
	if err != nil {
		return nil, err
	}
	if r.Node != "" || !update.idle || update.upToDate(ctx) == nil {
		if err := r.apply(ctx, update); err != nil {
			return nil, err
		}
	}
	var out *stacks.Outputs
	err = r.Up.Last.With(ctx, func(s ops.Stack, now *stacks.Outputs) error {
		limited, cancel := context.WithTimeout(ctx, r.Timeout)
		defer cancel()
		out = now
		return deployAddresses(limited, s, now.Nodes)
	})
	if out == nil {
		return nil, cmp.Or(err, errors.New("the update has left no outputs"))
	}
	return out, err
}

func (r Renewal) apply(ctx context.Context, u Update) error {
	if err := u.checkState(ctx); err != nil {
		return err
	}
	if err := u.up.Leftovers.Prepare(ctx, u.events); err != nil {
		return err
	}
	what := "the missing machines"
	if r.Node != "" {
		what = "a new machine for " + r.Node
	}
	_, err := r.Operate(ctx, u.op.ContinuedBy("roll"), "Creating "+what, "Created "+what)
	return err
}

// machineLists are the resources that describe the machines, and so change with them.
var machineLists = []string{"mains", directory.Resource, facts.FleetObject}

// checkOnlyMachines refuses a plan that does more than give new machines to the nodes of the last update.
func checkOnlyMachines(planned []engine.Event, last *stacks.Outputs) error {
	for _, e := range planned {
		switch t := resources.TypeOf(e.Type); {
		case e.Kind != engine.KindPlanned || !slices.Contains(resources.Changing, e.Op):
		case t.Part == driver.PartMachine && e.Op != engine.OpDelete && last.Nodes[e.Name] != "":
		case t.Group == driver.GroupOther, slices.Contains(machineLists, e.Name) && e.Op != engine.OpDelete:
		default:
			const text = "the stack differs from its spec, and a roll does not %s the %s"
			return ops.WithNext(fmt.Errorf(text, e.Op, resources.Noun(e.Type, e.Name)), "%s, and then %s", "up", "roll")
		}
	}
	return nil
}

// deployAddresses changes only the addresses of nodes in the running deployment. New machines cannot join before that.
func deployAddresses(ctx context.Context, s ops.Stack, addresses map[string]string) error {
	_, err := s.Amend(ctx, func(d *api.Deployment) bool {
		before := slices.Clone(d.Nodes)
		for i, n := range before {
			d.Nodes[i].Address = cmp.Or(addresses[n.Name], n.Address)
		}
		return !slices.Equal(d.Nodes, before)
	})
	return err
}
