package released

import (
	"encoding/json"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"devctl/api"
	"devctl/internal/clouds/driver"
	"devctl/internal/controller/controllertest"
	"devctl/internal/controller/state"
	"devctl/internal/controller/store"
	"devctl/internal/etcd/discovery"
	"devctl/internal/etcd/snapshot/amend"
	"devctl/internal/ops/etcdrestore"
	"devctl/stacks"
)

// TestMigration lets a controller start to lead on the keys of each release. It must know what was reported, and what has run.
func TestMigration(t *testing.T) {
	eachRelease(t, "", func(t *testing.T, dir string) {
		spec, err := stacks.Parse("spec", read(t, dir+"/Pulumi.released.yaml"), stack)
		check(t, err)
		snapshots := etcdrestore.Snapshots{Spec: spec, Home: filepath.Join(dir, "home"), Cloud: driver.Driver{Restorer: noVolume{}}}
		all, err := snapshots.List(t.Context())
		check(t, err)

		term := controllertest.Lead(t)
		before := loadKeys(t, term, all[0].Where)
		check(t, term.Migrate(t.Context()))
		after := controllertest.ReadState(t, term)

		if diff := cmp.Diff(before.Told, after.Told, cmpopts.EquateEmpty()); diff != "" || len(after.Told.Units) == 0 {
			t.Errorf("%d reported units (-stored +read):\n%s", len(after.Told.Units), diff)
		}
		if after.Deployed != before.Deployed {
			t.Errorf("deployment %s became %s", before.Deployed, after.Deployed)
		}
		for name := range before.Runs.Succeeded {
			if task := after.Deployment.Service(name); task != nil && after.Runs.Succeeded[name] != state.VersionOf(*task) {
				t.Errorf("task %s would run again", name)
			}
		}
	})
}

// loadKeys copies the records that a migration may change from a snapshot to etcd, and returns what they say.
func loadKeys(t *testing.T, term *store.Term, file string) (stored state.State) {
	load := func(key string, into any) []byte {
		text, err := amend.Value(file, key)
		check(t, err)
		if text != nil {
			check(t, json.Unmarshal(text, into))
			_, err = term.Etcd.Put(t.Context(), key, string(text))
			check(t, err)
		}
		return text
	}

	stored.Deployed = state.RevisionOf(load(api.DeploymentKey, &stored.Deployment))
	load(discovery.ServicesKey, &stored.Worked)
	load(discovery.RunsKey, &stored.Runs)
	load(discovery.ToldKey, &stored.Told)
	for node := range stored.Told.Nodes {
		load(discovery.ToldUnitsPrefix+node, &stored.Told.Units)
	}
	return stored
}
