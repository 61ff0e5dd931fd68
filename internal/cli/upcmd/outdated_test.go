package upcmd_test

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/internal/cli/clitest"
	"devctl/internal/cli/session"
	"devctl/internal/engine"
	"devctl/internal/ops"
	"devctl/internal/planner"
	"devctl/stacks"
)

func TestStatusMarksOutdatedNodes(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Cluster.Statuses, w.Env.Outputs = []api.Status{clitest.OutdatedStatus()}, clitest.OutputsWithConfigs(clitest.Configs)
	clitest.Golden(t, "status/outdated.txt", w.Run("status").Want(t, 0).Out)
	var st api.Status
	if err := json.Unmarshal([]byte(w.Run("status", "-o", "json").Want(t, 0).Out), &st); err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff([]string{"main-2", "worker-2", "data-2"}, ops.Outdated(st.Nodes)); d != "" {
		t.Error(d)
	}
	w.Env.Outputs = clitest.OutputsWithConfigs(nil) // of a stack that an older devctl created
	if r := w.Run("status").Want(t, 0); strings.Contains(r.Out, "outdated") || strings.Contains(r.Out, "older") {
		t.Errorf("marked without knowing:\n%s", r.Out)
	}
}

// TestStatusSeesAnUpdateMeanwhile checks that the status does not show new machines as outdated if another process runs
// `up` at the same time.
func TestStatusSeesAnUpdateMeanwhile(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Cluster.Statuses, w.Env.Outputs = []api.Status{clitest.OutdatedStatus()}, clitest.OutputsWithConfigs(map[api.Role]string{api.RoleMain: "old", api.RoleWorker: "old", api.RoleData: "old"})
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
	w.Env.Outputs = clitest.OutputsWithConfigs(clitest.Configs)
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
	w.Cluster.Statuses, w.Env.Outputs = []api.Status{clitest.OutdatedStatus()}, clitest.OutputsWithConfigs(clitest.Configs)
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
		w.Cluster.Statuses, w.Env.Outputs = []api.Status{clitest.OutdatedStatus()}, clitest.OutputsWithConfigs(clitest.Configs)
		spec, err := stacks.Parse("spec", []byte(clitest.ExampleSpecs[provider]), provider)
		if err != nil {
			t.Fatal(err)
		}
		for _, secret := range spec.Secrets() {
			w.State.KnownSecrets[secret.Config] = clitest.Time
		}
		deployed := api.Target{Deployment: spec.Deployment(clitest.Images().Deployed(), nil)}
		deployed.Redis.Endpoint, w.Cluster.Assigned = clitest.Outputs().Endpoint.Address, nil
		for _, op := range planner.Assignments(deployed, nil) {
			w.Cluster.Assigned = append(w.Cluster.Assigned, op.Assignment)
		}
		w.Env.PreviewEvents = []engine.Event{clitest.Planned(engine.OpSame, "do:Droplet", "main-2")}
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
