package cli

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/internal/cli/planview"
	"devctl/internal/engine"
	"devctl/stacks"
	"devctl/test/size"
)

// TestAnotherZone updates a simulated stack on AWS whose spec lists another zone. The nodes of the old zone only move if
// they are allowed to. Its subnet is deleted after the last one.
func TestAnotherZone(t *testing.T) {
	size.Long(t, "it runs the engine many times")
	t.Parallel()
	old := exampleSpecs[stacks.ProviderAWS]
	base := paperWorld(t, stacks.ProviderAWS, old, t.TempDir())
	w := paperWorld(t, stacks.ProviderAWS, strings.Replace(old, "eu-central-1c", "eu-central-1d", 1), t.TempDir())
	for _, tc := range []struct {
		allowed, want []string
	}{
		{nil, []string{
			"create RouteTableAssociation eu-central-1d", "create Subnet eu-central-1d", "create SubnetCidrReservation eu-central-1d", "update Group worker",
		}},
		{[]string{"data-3"}, []string{
			"create RouteTableAssociation eu-central-1d", "create Subnet eu-central-1d", "create SubnetCidrReservation eu-central-1d", "replace Group data-3",
			"replace NetworkInterface data-3", "update Group worker", "update LaunchTemplate data-3",
		}},
		{[]string{"main-3", "data-3"}, []string{
			"create RouteTableAssociation eu-central-1d", "create Subnet eu-central-1d", "create SubnetCidrReservation eu-central-1d",
			"delete RouteTableAssociation eu-central-1c", "delete Subnet eu-central-1c", "delete SubnetCidrReservation eu-central-1c",
			"replace EipAssociation main-3", "replace Group data-3", "replace Group main-3",
			"replace NetworkInterface data-3", "replace NetworkInterface main-3", "update Group worker",
			"update LaunchTemplate data-3", "update LaunchTemplate main-3", "update LaunchTemplate worker",
		}},
	} {
		spec := w.spec(stacks.ProviderAWS)
		s, err := w.deps.openOffline(t.Context(), spec, base.spec(stacks.ProviderAWS), "the old spec", tc.allowed)
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		shown := strings.Join(planview.New(offlineInput(spec, s)).Lines(w.deps.outStyle()), "\n")
		for _, node := range []string{"main-3", "data-3"} {
			if strings.Contains(shown, node+" must be replaced") == slices.Contains(tc.allowed, node) {
				t.Errorf("allowed %v: the preview is wrong about %s:\n%s", tc.allowed, node, shown)
			}
		}
		var got []string
		_, err = s.Up(t.Context(), func(e engine.Event) {
			mine := slices.Contains(append([]string{"eu-central-1c", "eu-central-1d", "worker"}, tc.allowed...), e.Name) // all nodes get the new address of a main node
			if e.Kind == engine.KindFinished && mine && slices.Contains([]engine.Op{engine.OpCreate, engine.OpUpdate, engine.OpReplace, engine.OpDelete}, e.Op) {
				got = append(got, string(e.Op)+" "+e.Type[strings.LastIndex(e.Type, ":")+1:]+" "+e.Name)
			}
		})
		if err != nil {
			t.Fatal(err)
		}
		slices.Sort(got)
		if diff := cmp.Diff(tc.want, slices.Compact(got)); diff != "" {
			t.Errorf("allowed %v (-want +got):\n%s", tc.allowed, diff)
		}
	}
}

// TestDisplaced checks that up names the nodes that wait for their move. It must not move a main node while other nodes
// may not know the addresses of all main nodes.
func TestDisplaced(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.write("stacks/Pulumi.aws.yaml", exampleSpecs[stacks.ProviderAWS])
	aged := agedStatus()
	for i := range aged.Nodes {
		aged.Nodes[i].Zone = "eu-central-1" + aged.Nodes[i].Zone
	}
	aged.Nodes[2].Zone = "eu-central-1d"
	w.cluster.statuses, w.env.outputs = []api.Status{aged}, withConfigs(testConfigs)
	r := w.run("-s", "aws", "up", "--yes").want(t, 0)
	const said = "\n1 node is in a zone that the spec no longer lists: main-3.\n" +
		"  devctl -s aws up --allow-replace main-3 moves one; continue with the next when devctl -s aws status says healthy\n"
	if !strings.Contains(r.out, said) {
		t.Errorf("stdout does not say %q:\n%s", said, r.out)
	}
	w.env.preview = []engine.Event{{Kind: engine.KindPlanned, Op: engine.OpReplace, Type: "aws:autoscaling/group:Group", Name: "main-3",
		Old: map[string]any{"tags": map[string]any{"devctl:role": "main", "devctl:node": "main-3"}}}}
	w.run("-s", "aws", "up", "--yes", "--allow-replace", "main-3").want(t, 1, "move main-3, nothing was changed: 3 nodes run an older machine configuration",
		"next: devctl -s aws roll replaces main and data nodes")
}
