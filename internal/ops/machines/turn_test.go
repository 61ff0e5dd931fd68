package machines_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/api/takeover"
	"devctl/internal/ops/machines"
	"devctl/internal/ops/opstest"
	"devctl/stacks"
)

// claiming are controllers that record which machines are taken over.
type claiming struct {
	*opstest.Controllers
	claims  []string
	drained []string
}

func (c *claiming) Drain(_ context.Context, req api.DrainRequest) (api.DrainResponse, error) {
	c.drained = append(c.drained, fmt.Sprint(req.Node, " ", !req.Undo))
	c.Assigned.Drained = []string{req.Node}
	return api.DrainResponse{}, nil
}

func (c *claiming) Deploy(_ context.Context, req api.DeployRequest) (api.DeployResponse, error) {
	if c.Refuse != nil {
		return api.DeployResponse{}, c.Refuse
	}
	c.claims = append(c.claims, takeover.Machines(req.Secrets[takeover.Secret], time.Now())...)
	return api.DeployResponse{}, nil
}

func TestRollWaitsForItsTurn(t *testing.T) {
	t.Parallel()
	node := api.Identity{Name: "data-1", Role: api.RoleData}
	with := func(id string) api.Status {
		return api.Status{Healthy: true, Nodes: []api.NodeStatus{{Name: node.Name, ID: id, Role: node.Role, State: api.NodeReady}}}
	}
	calm, fault, away := with("i-1"), with("i-1"), with("i-1")
	fault.Fault = &api.Fault{Started: time.Now()}
	away.Missing = []api.NodeStatus{{Name: "data-2", Role: api.RoleData}}
	for name, c := range map[string]struct {
		statuses    []api.Status
		claims, err string
	}{
		"a fault that ends":             {[]api.Status{fault, calm, calm, with("i-new")}, "i-1", ""},
		"a fault just before the claim": {[]api.Status{calm, fault, fault, calm, calm, with("i-new")}, "i-1 none i-1", ""},
		"another node is away":          {[]api.Status{away}, "i-1 none", "until data-2 is back"},
	} {
		fake := &claiming{Controllers: &opstest.Controllers{Statuses: c.statuses, Assigned: api.Assigned{Deployment: &api.Deployment{}}}}
		stack, _ := opstest.StackOf(fake.Controllers)
		stack.API = fake
		cloud := &slots{ids: []string{"i-1"}}
		roll := machines.Roll{Stack: stack, Machines: cloud, Timeout: time.Millisecond, Hard: t.Context(), Replaced: func(api.Identity, string) {}}
		_, _, err := roll.Run(t.Context(), []api.Identity{node})
		ended := slices.Contains(cloud.ended, "i-1")
		if !strings.Contains(opstest.Explained(err), c.err) || ended != (c.err == "") || strings.Join(fake.claims, " ") != c.claims {
			t.Errorf("%s: claimed %q and ended %q: %v", name, fake.claims, cloud.ended, err)
		}
	}
}

// TestGroupsKeepEachOthersClaims has the order of a local update. A worker without a claim would stop with its primaries.
func TestGroupsKeepEachOthersClaims(t *testing.T) {
	t.Parallel()
	st := api.Status{Healthy: true, Nodes: []api.NodeStatus{
		{Name: "worker-1", ID: "w1", Role: api.RoleWorker, State: api.NodeReady},
		{Name: "worker-2", ID: "w2", Role: api.RoleWorker, State: api.NodeReady},
		{Name: "data-1", ID: "d1", Role: api.RoleData, State: api.NodeReady},
	}}
	fake := &claiming{Controllers: &opstest.Controllers{
		Statuses: slices.Repeat([]api.Status{st}, 6), Assigned: api.Assigned{Deployment: &api.Deployment{}},
	}}
	stack, _ := opstest.StackOf(fake.Controllers)
	stack.API, stack.Claims = fake, new(takeover.Joint)

	for _, step := range []struct {
		node api.NodeStatus
		want string
	}{{st.Nodes[0], "w1"}, {st.Nodes[2], "d1 w1"}, {st.Nodes[1], "d1 w2"}} {
		fake.claims = nil
		_, err := machines.WaitReplaceable(t.Context(), stack, api.Identity{Name: step.node.Name, Role: step.node.Role})
		if got := strings.Join(fake.claims, " "); err != nil || got != step.want {
			t.Errorf("for %s, it claims %q, want %q: %v", step.node.Name, got, step.want, err)
		}
	}
}

func TestRefusedClaimNeedsAFreshStatus(t *testing.T) {
	t.Parallel()
	waiting := &api.Maintenance{Queue: []string{"main-2"}, Step: api.StepWait}
	good := threeServers("main-1", "main-2", "main-3")
	beforeReboot := good
	beforeReboot.Maintenance = waiting
	broken := beforeReboot
	broken.Healthy = false

	for name, c := range map[string]struct {
		statuses []api.Status // then the quorum is lost
		allowed  bool
	}{
		"it is still safe":      {[]api.Status{good, good}, true},
		"the quorum is lost":    {[]api.Status{good}, false},
		"another server fails":  {[]api.Status{good, threeServers("main-1", "main-2")}, false},
		"a reboot may begin":    {[]api.Status{beforeReboot, beforeReboot}, false},
		"the update may repair": {[]api.Status{broken, broken}, true},
	} {
		stack := losingQuorum(c.statuses...)
		_, err := machines.WaitReplaceable(t.Context(), stack, firstServer)
		if (err == nil) != c.allowed {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestRollDrainsANodeWithADatabase(t *testing.T) {
	t.Parallel()
	node := api.Identity{Name: "data-1", Role: api.RoleData}
	st := api.Status{Nodes: []api.NodeStatus{{Name: node.Name, ID: "i-1", Role: node.Role, State: api.NodeReady}}}
	now := api.Assigned{
		Deployment: &api.Deployment{},
		Volumes:    map[string]string{"shop_postgres-a-1": node.Name},
	}
	now.Postgres = []api.PostgresServer{{Name: "shop", ID: "a", Copies: []api.PostgresCopy{{Number: 1, Node: node.Name}}}}
	fake := &claiming{Controllers: &opstest.Controllers{Statuses: []api.Status{st}, Assigned: now}}
	stack, _ := opstest.StackOf(fake.Controllers)
	stack.API = fake
	roll := machines.Roll{Stack: stack, Machines: &slots{ids: []string{""}}, Hard: t.Context()} // the cloud lacks it
	_, _, err := roll.Run(t.Context(), []api.Identity{node})
	if want := []string{"data-1 true", "data-1 false"}; err == nil || !slices.Equal(fake.drained, want) {
		t.Errorf("got the drains %q, want %q: %v", fake.drained, want, err)
	}
}

func TestRollIgnoresTheRecordOfTheOnlyMainsLastMachine(t *testing.T) {
	t.Parallel()
	with := func(id string, beat int64) api.Status {
		return api.Status{Healthy: true, Nodes: []api.NodeStatus{{Name: "main-1", ID: id, LastHeartbeat: time.Unix(beat, 0)}}}
	}
	gone := with("i-old", 1)
	stack, _ := opstest.StackOf(&opstest.Controllers{Statuses: []api.Status{gone, gone, gone, with("i-new", 30)}})
	spec := &stacks.Spec{}
	spec.Nodes.Main.Count = 1
	if st, err := machines.StatusToRoll(t.Context(), stack, spec, time.Minute); err != nil || st.Nodes[0].ID != "i-new" {
		t.Errorf("got %+v, %v; want the new machine", st.Nodes, err)
	}
}
