package clitest

import (
	"context"
	"errors"

	"devctl/api"
)

// ChaosPlan returns a plan with one target of each scope that may end, and a node that may not.
func (c *fakeCluster) ChaosPlan(context.Context) (api.ChaosPlan, error) {
	return api.ChaosPlan{Targets: []api.ChaosTarget{
		{Scope: api.ScopeInstance, Name: "web-1", Group: "web", Nodes: []string{"worker-1"}},
		{Scope: api.ScopeNode, Name: "worker-1", Group: "worker", Nodes: []string{"worker-1"}},
		{Scope: api.ScopeNode, Name: "worker-2", Group: "worker", Nodes: []string{"worker-2"},
			Refusals: []string{"it has the last copy of volume notes"}},
		{Scope: api.ScopeZone, Name: "a", Nodes: []string{"main-1", "worker-1"}},
	}}, c.Refuse
}

// StartFault fails, because probes need real servers.
func (c *fakeCluster) StartFault(context.Context, api.FaultRequest) (api.Fault, error) {
	return api.Fault{}, errors.New("a simulated stack has no faults")
}
