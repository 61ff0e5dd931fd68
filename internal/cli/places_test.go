package cli

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/internal/cli/clitest"
	"devctl/internal/cli/planview"
	"devctl/internal/cli/upcmd"
	"devctl/internal/engine"
	"devctl/internal/ops/deploy"
	"devctl/stacks"
	"devctl/test/size"
)

// TestAnotherZone updates a simulated stack on AWS whose spec lists another zone. The nodes of the old zone only move if
// they are allowed to. Its subnet is deleted after the last one.
func TestAnotherZone(t *testing.T) {
	size.Long(t, "it runs the engine many times")
	t.Parallel()
	old := clitest.ExampleSpecs[stacks.ProviderAWS]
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
		spec := w.Spec(stacks.ProviderAWS)
		s, err := upcmd.OpenOffline(t.Context(), w.Session, spec, base.Spec(stacks.ProviderAWS), "the old spec", tc.allowed,
			deploy.Options{})
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		shown := strings.Join(planview.New(upcmd.OfflineInput(spec, s)).Lines(w.Session.OutStyle()), "\n")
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
