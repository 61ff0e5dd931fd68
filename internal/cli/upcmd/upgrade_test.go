package upcmd_test

import (
	"path/filepath"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/cli/clitest"
	"devctl/internal/engine"
)

// runs lets all controllers of a world name a version.
func runs(w *clitest.World, version string) {
	w.Cluster.HealthOf = map[string]api.Health{}
	for _, address := range clitest.Outputs().Controllers {
		w.Cluster.HealthOf[address] = api.Health{Node: "main-1", Version: version}
	}
}

func builtBy(w *clitest.World, version string) {
	w.Env.Outputs["build"] = engine.Output{Value: version + " (build 0123456789ab, go1.26.0)"}
}

// The controllers of this stack do not name their version, so only its state can.
func TestOldStackIsRefused(t *testing.T) {
	t.Parallel()
	for _, command := range []string{
		"up", "preview", "deploy", "deploy --preview", "roll", "roll data-1", "scale worker 3", "refresh", "secrets rotate", "ca rotate", "rollback",
	} {
		t.Run(command, func(t *testing.T) {
			t.Parallel()
			w := clitest.NewWorld(t)
			builtBy(w, "0.6.0")

			w.Run(strings.Fields(command+" --yes")...).Want(t, 1, `stack "local" runs devctl 0.6.0`, "0.7.0 (commit 9f5c2a1e)", "devctl recover")
			if len(w.Cluster.Deploys)+len(w.Cluster.Scaled) > 0 {
				t.Errorf("the controllers got %v and %v", w.Cluster.Deploys, w.Cluster.Scaled)
			}
		})
	}
}

func TestOldStackCanBeDestroyed(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	builtBy(w, "0.6.0")
	runs(w, "0.6.0")
	w.Cluster.Statuses = []api.Status{clitest.Status()}
	w.Run("destroy", "--yes").Want(t, 0)
}

func TestOldStackIsRefusedWithAnAccessFile(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	file := filepath.Join(t.TempDir(), "ci.json")
	w.Run("access", "grant", "ci", "--role", "operator", "--file", file).Want(t, 0)
	runs(w, "0.6.0")
	w.Run("--access", file, "deploy").Want(t, 1, "runs devctl 0.6.0 on main-1", "ask an admin")
}

func TestUnfinishedUpgradeIsRefused(t *testing.T) {
	t.Parallel()
	w := clitest.NewAWSWorld(t)
	w.Env.Outputs = clitest.OutputsWithConfigs(map[api.Role]string{api.RoleData: "new"})
	builtBy(w, "0.7.0")
	runs(w, "0.7.0")
	w.Cluster.Statuses = []api.Status{{Nodes: []api.NodeStatus{{Name: "data-2", Role: api.RoleData, Config: "old"}}}}
	w.Run("roll", "--yes").Want(t, 1, "an older machine configuration on data-2", "devctl -s prod roll")
}
