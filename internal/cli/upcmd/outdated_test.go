package upcmd_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/internal/cli/clitest"
	"devctl/internal/cli/output"
	"devctl/internal/cli/session"
	"devctl/internal/cli/upcmd"
	"devctl/internal/cli/view"
	"devctl/internal/engine"
	"devctl/internal/ops"
	"devctl/internal/planner"
	"devctl/stacks"
)

var testConfigs = map[api.Role]string{api.RoleMain: "m2", api.RoleWorker: "w2", api.RoleData: "d2"}

// agedStatus returns the status of a stack in which one main, one worker and one data node are outdated.
func agedStatus() api.Status {
	st := clitest.Status()
	for i := range st.Nodes {
		n := &st.Nodes[i]
		n.Config = testConfigs[n.Role]
		if strings.HasSuffix(n.Name, "-2") {
			n.Config = "old"
		}
	}
	return st
}

// withConfigs returns outputs with the given configuration hashes.
func withConfigs(configs map[api.Role]string) map[string]engine.Output {
	out := clitest.EngineOutputs(clitest.Outputs())
	values := map[string]any{}
	for role, hash := range configs {
		values[string(role)] = hash
	}
	out["configs"] = engine.Output{Value: values}
	return out
}

func TestStatusMarksOutdatedNodes(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Cluster.Statuses, w.Env.Outputs = []api.Status{agedStatus()}, withConfigs(testConfigs)
	clitest.Golden(t, "status/outdated.txt", w.Run("status").Want(t, 0).Out)
	var st api.Status
	if err := json.Unmarshal([]byte(w.Run("status", "-o", "json").Want(t, 0).Out), &st); err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff([]string{"main-2", "worker-2", "data-2"}, ops.Outdated(st.Nodes)); d != "" {
		t.Error(d)
	}
	w.Env.Outputs = withConfigs(nil) // of a stack that an older devctl created
	if r := w.Run("status").Want(t, 0); strings.Contains(r.Out, "outdated") || strings.Contains(r.Out, "older") {
		t.Errorf("marked without knowing:\n%s", r.Out)
	}
}

// TestStatusSeesAnUpdateMeanwhile checks that the status does not show new machines as outdated if another process runs
// `up` at the same time.
func TestStatusSeesAnUpdateMeanwhile(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Cluster.Statuses, w.Env.Outputs = []api.Status{agedStatus()}, withConfigs(map[api.Role]string{api.RoleMain: "old", api.RoleWorker: "old", api.RoleData: "old"})
	now := clitest.Time
	w.Fake.Now = func() time.Time { return now }
	w.Session.Global.Dir = w.Dir
	w.Session.Global.Stack = "local"
	c, err := w.Session.Connect(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	ask := func() []string {
		st, err := c.Status(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		return ops.Outdated(st.Nodes)
	}
	before := []string{"main-1", "main-3", "worker-1", "data-1", "data-3"}
	if d := cmp.Diff(before, ask()); d != "" {
		t.Error(d)
	}
	w.Env.Outputs = withConfigs(testConfigs)
	if d := cmp.Diff(before, ask()); d != "" {
		t.Errorf("the outputs are read for every status: %s", d)
	}
	now = now.Add(session.ConfigsAge)
	if d := cmp.Diff([]string{"main-2", "worker-2", "data-2"}, ask()); d != "" {
		t.Error(d)
	}
}

func TestUpTellsWhichNodesAreOutdated(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Cluster.Statuses, w.Env.Outputs = []api.Status{agedStatus()}, withConfigs(testConfigs)
	r := w.Run("up", "--yes").Want(t, 0)
	const said = "\n3 nodes run an older machine configuration than the stack's: main-2, worker-2, data-2.\n  devctl up replaces them one by one\n"
	if !strings.Contains(r.Out, said) {
		t.Errorf("stdout does not say %q:\n%s", said, r.Out)
	}
}

// TestPreviewShowsWhatWaits checks that a preview lists the machines that up keeps, although no resource changes.
func TestPreviewShowsWhatWaits(t *testing.T) {
	t.Parallel()
	for provider, by := range map[string]string{stacks.ProviderAWS: "devctl roll", stacks.ProviderDigitalOcean: "devctl roll"} {
		w := clitest.NewWorld(t)
		w.Write("stacks/Pulumi."+provider+".yaml", clitest.ExampleSpecs[provider])
		w.Environ["DEVCTL_STACK"] = provider
		w.Cluster.Statuses, w.Env.Outputs = []api.Status{agedStatus()}, withConfigs(testConfigs)
		spec, err := stacks.Parse("spec", []byte(clitest.ExampleSpecs[provider]), provider)
		if err != nil {
			t.Fatal(err)
		}
		for _, secret := range spec.Secrets() {
			w.State.KnownSecrets[secret.Config] = clitest.Time
		}
		deployed := spec.Deployment(clitest.Images().Deployed(), nil)
		deployed.Redis.Endpoint, w.Cluster.Assigned = clitest.Outputs().Endpoint.Address, nil
		for _, op := range planner.Assignments(deployed, nil) {
			w.Cluster.Assigned = append(w.Cluster.Assigned, op.Assignment)
		}
		w.Env.PreviewEvents = []engine.Event{planned(engine.OpSame, "do:Droplet", "main-2")}
		r := w.Run("preview", "--detailed-exitcode").Want(t, 0)
		said := strings.Join(strings.Fields(r.Out), " ")
		for _, want := range []string{
			"main ± main-2 must be replaced, one by one, with " + by + ": older configuration; up keeps it, and devctl status marks it",
			"data ± data-2 must be replaced",
			"Stack " + provider + ": up changes nothing, and 2 nodes wait for a replacement.",
		} {
			if !strings.Contains(said, want) {
				t.Errorf("%s: the preview does not say %q:\n%s", provider, want, r.Out)
			}
		}
		if strings.Contains(said, "worker-2") {
			t.Errorf("%s: the cloud replaces workers by itself:\n%s", provider, r.Out)
		}
	}
}

func TestRenewal(t *testing.T) {
	t.Parallel()
	d := clitest.NewWorld(t).Session
	st := agedStatus()
	ops.MarkOutdated(&st, testConfigs)
	for provider, want := range map[string][]string{
		stacks.ProviderLocal: {"devctl up replaces them one by one"},
		stacks.ProviderAWS: {
			"worker-2: devctl up replaces them, new ones first",
			"main-2, data-2: devctl roll replaces them one by one; AWS never does by itself",
		},
		stacks.ProviderDigitalOcean: {
			"worker-2: devctl up replaces them, new ones first",
			"main-2, data-2: devctl roll replaces them one by one; DigitalOcean never does by itself",
		},
	} {
		if diff := cmp.Diff(want, upcmd.Renewal(d, provider, st.Nodes)); diff != "" {
			t.Errorf("%s: %s", provider, diff)
		}
		none := slices.Clone(st.Nodes)
		for i := range none {
			none[i].Outdated = false
		}
		if got := upcmd.Renewal(d, provider, none); got != nil {
			t.Errorf("%s: nothing is outdated: %q", provider, got)
		}
	}
	if got := view.NodeState(api.NodeStatus{State: "degraded", Outdated: true}, output.Style{}); got != "degraded, outdated" {
		t.Errorf("state is %q", got)
	}
}
