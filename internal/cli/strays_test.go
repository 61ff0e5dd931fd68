package cli

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/internal/cli/clitest"
	"devctl/internal/cli/upcmd"
	"devctl/internal/clouds/digitalocean"
	"devctl/internal/clouds/digitalocean/dodriver"
	"devctl/internal/clouds/driver"
	"devctl/internal/clouds/servers"
	"devctl/internal/engine"
	"devctl/internal/ops/deploy"
	"devctl/internal/ops/stackstate"
	"devctl/stacks"
)

// TestStraysWithTheEngine checks with a real update that the state can be read while the engine runs, and that machines
// in it are kept.
func TestStraysWithTheEngine(t *testing.T) {
	t.Parallel()
	w := paperWorld(t, "sea", clitest.ExampleSpecs[stacks.ProviderDigitalOcean], t.TempDir())
	spec := w.Spec("sea")
	s, err := upcmd.OpenOffline(t.Context(), w.Session, spec, spec, "itself", nil, deploy.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	basis, err := s.Basis(t.Context(), stackstate.KeyOutput)
	if err != nil {
		t.Fatal(err)
	}
	account := &clitest.FakeDroplets{}
	add := func(name, id, network string) {
		number, err := strconv.ParseInt(id, 10, 64)
		if err != nil {
			t.Fatal(err)
		}
		account.All = append(account.All, digitalocean.Droplet{ID: number, Name: name, Network: network})
	}
	for _, r := range basis.Resources {
		if value := func(name string) string { text, _ := r.Properties[name].Value.(string); return text }; strings.HasSuffix(r.Type, ":Droplet") {
			add(value("name"), value("id"), value("vpcUuid"))
		}
	}
	inState := account.Ids()
	if len(inState) != 7 {
		t.Fatalf("the state has the droplets %v", inState)
	}
	add("devctl-sea-main-2", "7", account.All[0].Network)
	w.Fake.Sweeper = func(_, _ string) driver.Sweeper { return dodriver.Sweeper{Machines: account} }
	env := &openedStack{Stack: s.Stack, servers: &servers.Cloud{}}
	left := w.Session.LeftoversOf("sea", spec, env)
	var found []driver.Stray
	update, _, err := left.Sweeping(t.Context(), env.Up, func(strays []driver.Stray) error { found = strays; return nil })
	if err != nil || len(found) != 1 || found[0].Title != "main-2 (droplet 7)" {
		t.Fatalf("found %v, %v", found, err)
	}
	if _, err := update(t.Context(), func(engine.Event) {}); err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff(inState, account.Ids()); d != "" {
		t.Errorf("droplets (-want +got):\n%s", d)
	}

	if _, err := env.Destroy(t.Context(), func(engine.Event) {}); err != nil {
		t.Fatal(err)
	}
	if stay, _, err := left.Tags(t.Context()).Remove(t.Context()); err != nil || !slices.Equal(stay, []string{"devctl-sea-main", "devctl-sea-data"}) {
		t.Errorf("with an empty state, the tags %v stay: %v", stay, err)
	}
}
