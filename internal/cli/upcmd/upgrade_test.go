package upcmd_test

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/base/version"
	"devctl/internal/cli/clitest"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/engine"
)

// runs lets all controllers of a world name a version.
func runs(w *clitest.World, release string) {
	w.Cluster.HealthOf = map[string]api.Health{}
	for _, address := range clitest.Outputs().Controllers {
		w.Cluster.HealthOf[address] = api.Health{Node: "main-1", Version: release}
	}
}

func builtBy(w *clitest.World, release string) {
	w.Env.Outputs["build"] = engine.Output{Value: release + " (build 0123456789ab, go1.26.0)"}
}

// The controllers of this stack do not name their version, so only its state can.
func TestOldStackIsRefused(t *testing.T) {
	t.Parallel()
	for _, command := range []string{
		"up", "preview", "deploy", "deploy --preview", "roll", "roll data-1", "scale worker 3", "refresh", "secrets rotate", "ca rotate", "rollback",
		"etcd snapshot restore --latest",
	} {
		t.Run(command, func(t *testing.T) {
			t.Parallel()
			w := clitest.NewWorld(t)
			builtBy(w, "0.7.0")

			w.Run(strings.Fields(command+" --yes")...).Want(t, 1, `stack "local" runs devctl 0.7.0`, version.LastCommit, "devctl recover")
			if len(w.Cluster.Deploys)+len(w.Cluster.Scaled) > 0 {
				t.Errorf("the controllers got %v and %v", w.Cluster.Deploys, w.Cluster.Scaled)
			}
		})
	}
}

func TestOldStackIsOnlyDestroyedWithoutBackup(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	builtBy(w, "0.7.0")
	w.Cluster.Statuses = []api.Status{clitest.Status()}
	w.Cluster.Deaf = &api.Error{Status: http.StatusUpgradeRequired, Message: "the controllers run devctl 0.7.0"}

	w.Run("destroy", "--yes").Want(t, 1, "cannot take a last backup: the controllers run devctl 0.7.0")
	w.Run("destroy", "--yes", "--no-backup").Want(t, 0)
}

func TestOldStackIsRefusedWithAnAccessFile(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	file := filepath.Join(t.TempDir(), "ci.json")
	w.Run("access", "grant", "ci", "--role", "operator", "--file", file).Want(t, 0)
	runs(w, "0.7.0")
	w.Run("--access", file, "deploy").Want(t, 1, "runs devctl 0.7.0 on main-1", "ask an admin")
}

// unrolled returns a cloud stack whose controllers run the last release, and whose data-2 waits for a roll.
func unrolled(t *testing.T) *clitest.World {
	w := clitest.NewAWSWorld(t)
	w.Env.Outputs = clitest.OutputsWithConfigs(map[api.Role]string{api.RoleData: "new"})
	builtBy(w, version.Last)
	runs(w, version.Last)
	w.Cluster.Statuses = []api.Status{{Nodes: []api.NodeStatus{{Name: "data-2", Role: api.RoleData, Config: "old"}}}}
	return w
}

func TestUnfinishedUpgradeIsRefused(t *testing.T) {
	t.Parallel()
	unrolled(t).Run("roll", "--yes").Want(t, 1, "an older machine configuration on data-2", "devctl -s prod roll")
}

func TestBegunUpgradeContinues(t *testing.T) {
	t.Parallel()
	for name, begin := range map[string]func(*clitest.World){
		"after up":                   func(w *clitest.World) { builtBy(w, version.Version) },
		"after a user's own program": func(w *clitest.World) { delete(w.Env.Outputs, "build") },
		"with a new main node": func(w *clitest.World) {
			w.Cluster.HealthOf[clitest.Outputs().Controllers[0]] = api.Health{Node: "main-1", Version: version.Version}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := unrolled(t)
			begin(w)
			w.Run("roll", "data-9", "--yes").Want(t, cmdutil.ExitUsage, `no main or data node "data-9"`) // this check follows the gate
		})
	}
}

func TestRotationsWaitForTheUpgrade(t *testing.T) {
	t.Parallel()
	for _, what := range []string{"secrets", "ca"} {
		w := clitest.NewWorld(t)
		builtBy(w, version.Last)
		w.Run(what, "rotate", "--yes").Want(t, 1, `stack "local" runs devctl `+version.Last, "upgrade it with devctl up first")
	}
}
