package cli

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/internal/clouds/digitalocean"
	"devctl/internal/clouds/digitalocean/dodriver"
	"devctl/internal/clouds/driver"
	"devctl/internal/engine"
	"devctl/internal/ops"
	"devctl/stacks"
)

// fakeDroplets are the main and data droplets of an account.
type fakeDroplets struct {
	all   []digitalocean.Droplet
	pools []digitalocean.Pool
}

func (f *fakeDroplets) Pools(context.Context) ([]digitalocean.Pool, error) { return f.pools, nil }

func (f *fakeDroplets) RemovePool(_ context.Context, id string) error {
	f.pools = slices.DeleteFunc(f.pools, func(p digitalocean.Pool) bool { return p.ID == id })
	return nil
}

func (f *fakeDroplets) Droplets(_ context.Context, tag string) ([]digitalocean.Droplet, error) {
	var tagged []digitalocean.Droplet
	for _, m := range f.all {
		if strings.HasPrefix(m.Name, tag) || m.Name == "jump-host" && strings.HasSuffix(tag, "-data") {
			tagged = append(tagged, m)
		}
	}
	return tagged, nil
}

func (f *fakeDroplets) Remove(_ context.Context, id int64) error {
	f.all = slices.DeleteFunc(f.all, func(m digitalocean.Droplet) bool { return m.ID == id })
	return nil
}

func (f *fakeDroplets) RemoveTag(ctx context.Context, name string) (bool, error) {
	tagged, err := f.Droplets(ctx, name)
	return len(tagged) > 0, err
}

func (f *fakeDroplets) ids() []int64 {
	var ids []int64
	for _, m := range f.all {
		ids = append(ids, m.ID)
	}
	return ids
}

// TestStrays checks what happens to droplets that a killed update has created but not saved in the state.
func TestStrays(t *testing.T) {
	t.Parallel()
	const known, stray, foreign, jump = 1, 2, 3, 4
	everything, others := []int64{known, stray, foreign, jump}, []int64{known, foreign, jump}
	status := func(id int64, redis string) api.Status {
		st := testStatus()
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
		"first up":     {"up", true, true, testStatus(), 0, "Deleting data-2 (droplet 2), which an interrupted update has left behind.", others},
		"never joined": {"up", false, false, testStatus(), 0, "Deleting data-2 (droplet 2)", others},
		"joined":       {"up", false, false, status(stray, "ok"), 1, "an interrupted update has left behind data-2 (droplet 2), nothing was changed: data-2 has joined the stack, and may have data", everything},
		"a pool":       {"up", false, true, testStatus(), 1, "data-2 (droplet 2), the workers (pool 0d3d), nothing was changed: the workers may run your services", everything},
		"data missing": {"up", false, false, status(9, "fail"), 1, "nothing was changed: the other nodes do not have all data", everything},
		"no answer":    {"up", false, false, api.Status{}, 1, "nothing was changed: no controller answered", everything},
		"tags":         {"destroy", false, false, testStatus(), 0, "Removed stack sea. These tags stay, because other resources have them: devctl-sea-data.", others},
		"destroy":      {"destroy", false, true, status(stray, "ok"), 0, "Deleting data-2 (droplet 2)", others},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t)
			w.write("stacks/Pulumi.sea.yaml", exampleSpecs[stacks.ProviderDigitalOcean])
			w.environ["DEVCTL_STACK"] = "sea"
			spec := w.spec("sea")
			for _, secret := range spec.Secrets() {
				w.state.secrets[secret.Config] = testTime
			}
			account := &fakeDroplets{all: []digitalocean.Droplet{
				{ID: known, Name: "devctl-sea-data-1", Network: "ours"}, {ID: stray, Name: "devctl-sea-data-2", Network: "ours"},
				{ID: foreign, Name: "devctl-sea-data-2", Network: "of another stack with this name"},
				{ID: jump, Name: "jump-host", Network: "ours"}, // your own machine, with the tag of data nodes
			}}
			pool := func(id, name, network string) {
				p := digitalocean.Pool{ID: id, Name: name}
				p.Template.Network = network
				account.pools = append(account.pools, p)
			}
			pool("1", "devctl-sea-worker", "ours")
			pool("2", "web", "ours")
			pool("3", "devctl-sea-worker", "")
			if tc.pool {
				pool("0d3d", "devctl-sea-worker", "ours")
			}
			w.deps.sweeper = func(_, token string) driver.Sweeper {
				if token != "t0ken" {
					t.Errorf("the token is %q", token)
				}
				return dodriver.Sweeper{Machines: account}
			}
			resource := func(kind, id string) engine.BasisResource {
				return engine.BasisResource{Type: "x:y:" + kind, Properties: map[string]engine.Output{"id": {Value: id}}}
			}
			w.env.basis = engine.Basis{Resources: []engine.BasisResource{resource("Vpc", "ours"), resource("Droplet", "1"), resource("Component", "")}, Secrets: map[string]string{"digitalocean:token": "t0ken"}}
			w.env.up, w.env.destroy = creation(), creation()
			if tc.status.Stack != "" {
				w.cluster.statuses = []api.Status{tc.status}
			}
			if tc.never {
				w.env.outputs = nil
				w.env.onRun = func(context.Context) {
					if w.env.calls[len(w.env.calls)-1] == "up" { // not the preview
						w.env.outputs = engineOutputs(testOutputs())
					}
				}
			}
			w.run(tc.command, "--yes").want(t, tc.code, tc.says)
			if d := cmp.Diff(tc.left, account.ids()); d != "" {
				t.Errorf("droplets (-want +got):\n%s", d)
			}
			if gone := len(account.pools) == 3; gone != (!tc.pool || tc.code == 0) {
				t.Errorf("pools are %+v", account.pools)
			}
		})
	}
}

// TestStraysWithTheEngine checks with a real update that the state can be read while the engine runs, and that machines
// in it are kept.
func TestStraysWithTheEngine(t *testing.T) {
	t.Parallel()
	w := paperWorld(t, "sea", exampleSpecs[stacks.ProviderDigitalOcean], t.TempDir())
	spec := w.spec("sea")
	s, err := w.deps.openOffline(t.Context(), spec, spec, "itself", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	basis, err := s.Basis(t.Context(), ops.KeyOutput)
	if err != nil {
		t.Fatal(err)
	}
	account := &fakeDroplets{}
	add := func(name, id, network string) {
		number, err := strconv.ParseInt(id, 10, 64)
		if err != nil {
			t.Fatal(err)
		}
		account.all = append(account.all, digitalocean.Droplet{ID: number, Name: name, Network: network})
	}
	for _, r := range basis.Resources {
		if value := func(name string) string { text, _ := r.Properties[name].Value.(string); return text }; strings.HasSuffix(r.Type, ":Droplet") {
			add(value("name"), value("id"), value("vpcUuid"))
		}
	}
	inState := account.ids()
	if len(inState) != 7 {
		t.Fatalf("the state has the droplets %v", inState)
	}
	add("devctl-sea-main-2", "7", account.all[0].Network)
	w.deps.sweeper = func(_, _ string) driver.Sweeper { return dodriver.Sweeper{Machines: account} }
	env := &openedStack{Stack: s.Stack}
	left := w.deps.leftoversOf("sea", spec, env)
	var found []driver.Stray
	update, _, err := left.Sweeping(t.Context(), env.Up, func(strays []driver.Stray) error { found = strays; return nil })
	if err != nil || len(found) != 1 || found[0].Title != "main-2 (droplet 7)" {
		t.Fatalf("found %v, %v", found, err)
	}
	if _, err := update(t.Context(), func(engine.Event) {}); err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff(inState, account.ids()); d != "" {
		t.Errorf("droplets (-want +got):\n%s", d)
	}

	if _, err := env.Destroy(t.Context(), func(engine.Event) {}); err != nil {
		t.Fatal(err)
	}
	if stay, _, err := left.Tags(t.Context()).Remove(t.Context()); err != nil || !slices.Equal(stay, []string{"devctl-sea-main", "devctl-sea-data"}) {
		t.Errorf("with an empty state, the tags %v stay: %v", stay, err)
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
		w := newWorld(t)
		w.write("stacks/Pulumi.local.yaml", "config: [")
		w.deps.sweeper = func(_, _ string) driver.Sweeper { return dodriver.Sweeper{Machines: &fakeDroplets{}} }
		w.env.basis = engine.Basis{Resources: []engine.BasisResource{{Type: tc.resource}}, Secrets: map[string]string{"digitalocean:token": tc.token}}
		w.env.destroy, w.env.onRun = creation(), func(context.Context) { w.env.basis.Resources = nil }
		w.run("destroy", "--yes").want(t, 0, tc.says)
	}
}
