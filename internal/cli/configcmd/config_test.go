package configcmd_test

import (
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"

	"devctl/internal/cli/clitest"
	"devctl/internal/ops/host"
)

func TestConfigCheck(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Run("config", "check").Want(t, 0, "the spec of stack local is valid: provider local, 8 nodes, endpoint 198.18.0.10:7010")
	for zone, want := range map[string]string{"": "endpoint on port 7010", "hostedZone: Z1, ": "endpoint aws.example.com:7010"} {
		w.Session.Streams.In = strings.NewReader(strings.Replace(clitest.ExampleSpecs["aws"], "region:", zone+"region:", 1))
		w.Run("config", "check", "-").Want(t, 0, want)
	}
	bad := strings.Replace(strings.Replace(clitest.LocalSpec, "count: 3", "count: 4", 1), "shards", "shard", 1)
	w.Session.Streams.In = strings.NewReader(bad)
	w.Run("config", "check", "-").Want(t, 2, "stdin:4:", "devctl:nodes.main.count", "even number of etcd members", "stdin:7:", "shard", "nothing was changed", "next: devctl config schema")
	w.Write("bad.yaml", bad)
	w.Run("config", "check", filepath.Join(w.Dir, "bad.yaml")).Want(t, 2, "DIR/bad.yaml:4:")
	w.Write("stacks/Pulumi.cloud.yaml", "config:\n  devctl:provider: aws\n")
	w.Run("config", "check", filepath.Join(w.Dir, "stacks/Pulumi.cloud.yaml")).Want(t, 2, "DIR/stacks/Pulumi.cloud.yaml:1:1: devctl:aws: is missing")
	w.Run("-s", "gamma", "config", "check").Want(t, 2, "gamma", "local")
	w.Write("stacks/Pulumi.twin.yaml", clitest.LocalSpec)
	w.Run("config", "check").Want(t, 2, "must not overlap", "devctl config check checks the stack again")
	w.Write("stacks/Pulumi.twin.yaml", "config:\n  devctl:provider: local\n  devctl:network: {cidr: 198.18.9.0/24}\n  devctl:services: [nope.yaml]\n")
	w.Run("-s", "twin", "config", "check").Want(t, 2, "Pulumi.twin.yaml:4:21: devctl:services[0]: must be a Compose file")
	if found := w.Check("spec"); found.Verdict != host.VerdictFail {
		t.Errorf("doctor finds %+v", found)
	}
}

func TestOnlyNewStacksAreTooLarge(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Write("stacks/Pulumi.aws.yaml", strings.NewReplacer("min: 2", "min: 400", "max: 6", "max: 400", "0/20", "0/21").Replace(clitest.ExampleSpecs["aws"]))
	w.Fake.Exists = func(string) bool { return false }
	w.Run("-s", "aws", "config", "check").Want(t, 2, "addresses for workers")
	w.Run("-s", "aws", "up", "--yes").Want(t, 2, "addresses for workers")
	w.Fake.Exists = func(string) bool { return true }
	w.Run("-s", "aws", "config", "check").Want(t, 0, "is valid")
}

func TestConfigSchema(t *testing.T) {
	t.Parallel()
	r := clitest.NewWorld(t).Run("config", "schema").Want(t, 0)
	var schema map[string]any
	if err := json.Unmarshal([]byte(r.Out), &schema); err != nil || schema["$schema"] == nil {
		t.Errorf("no JSON Schema (%v): %s", err, r.Out)
	}
}

func TestConfigDiff(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Write("stacks/Pulumi.alpha.yaml", clitest.AlphaSpec)
	clitest.Golden(t, "config-diff.txt", w.Run("config", "diff", "local", "alpha").Want(t, 0).Out)
	clitest.Golden(t, "config-diff.json", w.Run("config", "diff", "local", "alpha", "-o", "json").Want(t, 0).Out)
	if out := w.Run("config", "diff", "local", "local").Want(t, 0).Out; out != "The specs of local and local do not differ.\n" {
		t.Errorf("same: %s", out)
	}
	w.Run("config", "diff", "local").Want(t, 2, "STACK is missing")
	w.Run("config", "diff", "local", "beta").Want(t, 2, `stack "beta" does not exist`)
}
