package upcmd_test

import (
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/cli/clitest"
	"devctl/internal/engine"
	"devctl/stacks"
)

// TestDisplaced checks that up names the nodes that wait for their move. It must not move a main node while other nodes
// may not know the addresses of all main nodes.
func TestDisplaced(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Write("stacks/Pulumi.aws.yaml", clitest.ExampleSpecs[stacks.ProviderAWS])
	aged := clitest.OutdatedStatus()
	for i := range aged.Nodes {
		aged.Nodes[i].Zone = "eu-central-1" + aged.Nodes[i].Zone
	}
	aged.Nodes[2].Zone = "eu-central-1d"
	w.Cluster.Statuses, w.Env.Outputs = []api.Status{aged}, clitest.OutputsWithConfigs(clitest.Configs)
	r := w.Run("-s", "aws", "up", "--yes").Want(t, 0)
	const said = "\n1 node is in a zone that the spec no longer lists: main-3.\n" +
		"  devctl -s aws up --allow-replace main-3 moves one; continue with the next when devctl -s aws status says healthy\n"
	if !strings.Contains(r.Out, said) {
		t.Errorf("stdout does not say %q:\n%s", said, r.Out)
	}
	w.Env.PreviewEvents = []engine.Event{{Kind: engine.KindPlanned, Op: engine.OpReplace, Type: "aws:autoscaling/group:Group", Name: "main-3",
		Old: map[string]any{"tags": map[string]any{"devctl:role": "main", "devctl:node": "main-3"}}}}
	w.Run("-s", "aws", "up", "--yes", "--allow-replace", "main-3").Want(t, 1, "move main-3, nothing was changed: 3 nodes run an older machine configuration",
		"next: devctl -s aws roll replaces main and data nodes")
}
