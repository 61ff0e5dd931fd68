package commands_test

import (
	"encoding/json"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/cli/clitest"
	"devctl/internal/cli/commands"
)

func TestVersion(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Cluster.HealthOf = map[string]api.Health{
		"198.18.0.11:9443": {Node: "main-1", Version: "0.1.0"},
		"198.18.0.12:9443": {Node: "main-2", Version: "0.1.0", Leader: true},
	}
	var v commands.VersionView
	if err := json.Unmarshal([]byte(w.Run("version", "-o", "json").Want(t, 0).Out), &v); err != nil {
		t.Fatal(err)
	}
	if len(v.Controllers) != 3 || v.Devctl == "" || v.Engine == "" || v.Controllers[2].Error == "" {
		t.Errorf("version %+v", v)
	}
	w.Env.Outputs = nil
	if out := w.Run("version").Want(t, 0).Out; strings.Contains(out, "controller") {
		t.Errorf("controllers of a stack that is not up:\n%s", out)
	}
}
