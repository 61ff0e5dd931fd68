package upcmd_test

import (
	"context"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/internal/cli/clitest"
	"devctl/internal/clouds/digitalocean"
	"devctl/internal/clouds/digitalocean/dodriver"
	"devctl/internal/clouds/driver"
	"devctl/internal/engine"
	"devctl/stacks"
)

// TestStrays checks what happens to droplets that a killed update has created but not saved in the state.
func TestStrays(t *testing.T) {
	t.Parallel()
	const known, stray, foreign, jump = 1, 2, 3, 4
	everything, others := []int64{known, stray, foreign, jump}, []int64{known, foreign, jump}
	status := func(id int64, redis string) api.Status {
		st := clitest.Status()
		st.Nodes[6].ID, st.Redis.State = strconv.FormatInt(id, 10), redis // data-2
		return st
	}
	for name, tc := range map[string]struct {
		command string
		never   bool // the stack was never up
		pool    bool // the pool is in no state either
		status  api.Status
		code    int
		says    string
		left    []int64
	}{
		"first up":     {"up", true, true, clitest.Status(), 0, "Deleting data-2 (droplet 2), which an interrupted update has left behind.", others},
		"never joined": {"up", false, false, clitest.Status(), 0, "Deleting data-2 (droplet 2)", others},
		"joined":       {"up", false, false, status(stray, "ok"), 1, "an interrupted update has left behind data-2 (droplet 2), nothing was changed: data-2 has joined the stack, and may have data", everything},
		"a pool":       {"up", false, true, clitest.Status(), 1, "data-2 (droplet 2), the workers (pool 0d3d), nothing was changed: the workers may run your services", everything},
		"data missing": {"up", false, false, status(9, "fail"), 1, "nothing was changed: the other nodes do not have all data", everything},
		"no answer":    {"up", false, false, api.Status{}, 1, "nothing was changed: no controller answered", everything},
		"tags":         {"destroy", false, false, clitest.Status(), 0, "Removed stack sea. These tags stay, because other resources have them: devctl-sea-data.", others},
		"destroy":      {"destroy", false, true, status(stray, "ok"), 0, "Deleting data-2 (droplet 2)", others},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := clitest.NewWorld(t)
			own := strings.NewReplacer("192.0.2.0/24", "192.0.2.7/32", "203.0.113.0/24", "203.0.113.7/32")
			w.Write("stacks/Pulumi.sea.yaml", own.Replace(clitest.ExampleSpecs[stacks.ProviderDigitalOcean]))
			w.Environ["DEVCTL_STACK"] = "sea"
			spec := w.Spec("sea")
			for _, secret := range spec.Secrets() {
				w.State.KnownSecrets[secret.Config] = clitest.Time
			}
			account := &clitest.FakeDroplets{All: []digitalocean.Droplet{
				{ID: known, Name: "devctl-sea-data-1", Network: "ours"}, {ID: stray, Name: "devctl-sea-data-2", Network: "ours"},
				{ID: foreign, Name: "devctl-sea-data-2", Network: "of another stack with this name"},
				{ID: jump, Name: "jump-host", Network: "ours"}, // your own machine, with the tag of data nodes
			}}
			pool := func(id, name, network string) {
				p := digitalocean.Pool{ID: id, Name: name}
				p.Template.Network = network
				account.KnownPools = append(account.KnownPools, p)
			}
			pool("1", "devctl-sea-worker", "ours")
			pool("2", "web", "ours")
			pool("3", "devctl-sea-worker", "")
			if tc.pool {
				pool("0d3d", "devctl-sea-worker", "ours")
			}
			w.Fake.Sweeper = func(_, token string) driver.Sweeper {
				if token != "t0ken" {
					t.Errorf("the token is %q", token)
				}
				return dodriver.Sweeper{Machines: account}
			}
			resource := func(kind, id string) engine.BasisResource {
				return engine.BasisResource{Type: "x:y:" + kind, Properties: map[string]engine.Output{"id": {Value: id}}}
			}
			w.Env.StateBasis = engine.Basis{Resources: []engine.BasisResource{resource("Vpc", "ours"), resource("Droplet", "1"), resource("Component", "")}, Secrets: map[string]string{"digitalocean:token": "t0ken"}}
			w.Env.UpEvents, w.Env.DestroyEvents = clitest.Creation(), clitest.Creation()
			if tc.status.Stack != "" {
				w.Cluster.Statuses = []api.Status{tc.status}
			}
			if tc.never {
				w.Env.Outputs = nil
				w.State.Present, w.State.KnownResources = true, make([]engine.Resource, 1)
				w.Env.OnRun = func(context.Context) {
					if w.Env.Calls[len(w.Env.Calls)-1] == "up" { // not the preview
						w.Env.Outputs = clitest.EngineOutputs(clitest.Outputs())
					}
				}
			}
			w.Run(tc.command, "--yes").Want(t, tc.code, tc.says)
			if d := cmp.Diff(tc.left, account.Ids()); d != "" {
				t.Errorf("droplets (-want +got):\n%s", d)
			}
			if gone := len(account.KnownPools) == 3; gone != (!tc.pool || tc.code == 0) {
				t.Errorf("pools are %+v", account.KnownPools)
			}
		})
	}
}

func TestTagsWithoutASpec(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ resource, token, says string }{
		{"digitalocean:index/tag:Tag", "", "no imported token: devctl-local-main, devctl-local-worker, devctl-local-data."},
		{"digitalocean:index/tag:Tag", "t0ken", "Removed stack local. Without a valid spec, devctl could not look"},
		{"aws:ec2/vpc:Vpc", "", "Removed stack local. Without a valid spec, devctl could not look"},
		{"devctl:local:Network", "", "Removed stack local completely."},
	} {
		w := clitest.NewWorld(t)
		w.Write("stacks/Pulumi.local.yaml", "config: [")
		w.Fake.Sweeper = func(_, _ string) driver.Sweeper { return dodriver.Sweeper{Machines: &clitest.FakeDroplets{}} }
		w.Env.StateBasis = engine.Basis{Resources: []engine.BasisResource{{Type: tc.resource}}, Secrets: map[string]string{"digitalocean:token": tc.token}}
		w.Env.DestroyEvents, w.Env.OnRun = clitest.Creation(), func(context.Context) { w.Env.StateBasis.Resources = nil }
		w.Run("destroy", "--yes", "--no-backup").Want(t, 0, tc.says)
	}
}
