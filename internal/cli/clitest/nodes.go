package clitest

import (
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/engine"
	"devctl/stacks"
)

// Configs are the hashes of the current machine configurations.
var Configs = map[api.Role]string{api.RoleMain: "m2", api.RoleWorker: "w2", api.RoleData: "d2"}

// OutdatedStatus returns the status of a stack in which one main, one worker and one data node are outdated.
func OutdatedStatus() api.Status {
	st := Status()
	for i := range st.Nodes {
		n := &st.Nodes[i]
		n.Config = Configs[n.Role]
		if strings.HasSuffix(n.Name, "-2") {
			n.Config = "old"
		}
	}
	return st
}

// OutputsWithConfigs returns outputs with the given configuration hashes.
func OutputsWithConfigs(configs map[api.Role]string) map[string]engine.Output {
	out := EngineOutputs(Outputs())
	values := map[string]any{}
	for role, hash := range configs {
		values[string(role)] = hash
	}
	out["configs"] = engine.Output{Value: values}
	return out
}

// Planned returns an event of a preview for a changed resource.
func Planned(op engine.Op, resourceType, name string, diff ...engine.PropertyChange) engine.Event {
	e := Event(engine.KindPlanned, op, resourceType, name)
	e.Diff = diff
	return e
}

// NewAWSWorld returns a stack on AWS with two workers.
func NewAWSWorld(t *testing.T) *World {
	t.Helper()
	w := NewWorld(t)
	w.Write("stacks/Pulumi.prod.yaml", ExampleSpecs[stacks.ProviderAWS])
	w.Environ["DEVCTL_STACK"] = "prod"
	w.Cluster.Statuses = []api.Status{Status()}
	w.Cluster.Scale = func(int) (api.WorkersResponse, error) { return api.WorkersResponse{Before: 2}, nil }
	return w
}
