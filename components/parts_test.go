package components

import (
	"testing"

	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/api"
)

func TestParts(t *testing.T) {
	t.Parallel()
	text := pulumi.String("any").ToStringOutput()
	workers := NodeGroupArgs{Role: api.RoleWorker, Artifacts: Artifacts{NodeImage: text}, Secrets: text}
	var p Parts
	newRun := func() error {
		p.AddNetwork()
		return nil
	}

	for i, step := range []struct {
		add  func() error
		want string
	}{
		{p.AddEndpoint, "create the network before the endpoint, with the same Cloud"},
		{p.AddArtifacts, "create the network before the artifacts, with the same Cloud"},
		{newRun, ""},
		{p.AddEndpoint, ""},
		{func() error { return p.AddGroup(workers) }, "create the artifacts before the worker nodes, with the same Cloud"},
		{p.AddArtifacts, ""},
		{func() error { return p.AddGroup(NodeGroupArgs{Role: api.RoleMain}) }, "NodeGroupArgs needs Artifacts and Secrets"},
		{func() error { return p.AddGroup(workers) }, ""},
		{func() error { return p.AddGroup(workers) },
			"cannot create the worker nodes twice: a stack has one network, one endpoint, and one group for each role"},
		{newRun, ""},
		{p.AddEndpoint, ""},
	} {
		got := ""
		if err := step.add(); err != nil {
			got = err.Error()
		}
		if got != step.want {
			t.Errorf("step %d returns %q, want %q", i+1, got, step.want)
		}
	}
}
