package upcmd_test

import (
	"strings"
	"testing"

	"devctl/internal/base/version"
	"devctl/internal/cli/clitest"
	"devctl/internal/engine"
	"devctl/internal/ops/provision"
)

func TestAnotherBuild(t *testing.T) {
	t.Parallel()
	const pin, other = "devctlVersion: " + version.Version, version.Version + " (build 0123456789ab, go1.26.0)"
	for name, tc := range map[string]struct {
		pin, last, command string
		code               int
		says               string
	}{
		"same build":    {pin, provision.BuildOf(clitest.Images()), "up", 0, ""},
		"another build": {pin, other, "up", 1, "up --new-build replaces the machines"},
		"its preview":   {pin, other, "preview", 0, "would replace all machines"},
		"asked for":     {pin, other, "up --new-build", 0, ""},
		"an upgrade":    {pin, version.Last + " (build 0123456789ab, go1.26.0)", "up", 0, ""},
		"not pinned":    {"", other, "up", 0, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := clitest.NewWorld(t)
			w.Write("Pulumi.yaml", "name: shop\nstackConfigDir: stacks\n"+tc.pin)
			w.Env.Outputs["build"] = engine.Output{Value: tc.last}
			w.Cluster.Statuses = append(w.Cluster.Statuses, clitest.Status())
			w.Run(strings.Fields(tc.command+" --yes")...).Want(t, tc.code, tc.says)
		})
	}
}
