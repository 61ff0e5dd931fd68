package clustercmd_test

import (
	"context"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/internal/cli/clitest"
	"devctl/internal/clouds/digitalocean/dodriver"
	"devctl/internal/clouds/driver"
	"devctl/internal/engine"
	"devctl/stacks"
)

func TestScale(t *testing.T) {
	t.Parallel()
	w := clitest.NewAWSWorld(t)
	r := w.Run("scale", "worker", "2").Want(t, 0)
	if d := cmp.Diff("12:00:00 Stack prod already has 2 workers\n12:00:00 Stack prod has 2 workers in 0.0s\n", r.Err); d != "" {
		t.Error(d)
	}
	ctx, interrupt := context.WithCancel(t.Context())
	w.Cluster.OnStatus = func(int) { interrupt() }
	w.RunContext(ctx, "scale", "worker", "3").Want(t, 130, "cancelled: AWS continues", "next: devctl -s prod status --watch")
	if d := cmp.Diff([]int{2, 3}, w.Cluster.Scaled); d != "" {
		t.Error(d)
	}
}

func TestScaleRefuses(t *testing.T) {
	t.Parallel()
	for args, want := range map[string]string{
		"worker":      "COUNT is missing",
		"worker many": `"many" is not a number of workers`,
		"worker 1":    `stack "prod" may have 2 to 6 workers, not 1 (devctl:nodes.worker.min and max)`,
		"worker 7":    `stack "prod" may have 2 to 6 workers, not 7`,
		"wroker 3":    `there are no nodes of role "wroker"; did you mean "worker"? (use worker)`,
	} {
		w := clitest.NewAWSWorld(t)
		w.Run(strings.Fields("scale "+args)...).Want(t, 2, want, "next: devctl scale --help")
		if len(w.Cluster.Scaled) > 0 {
			t.Errorf("%s: the controllers were asked", args)
		}
	}
	w := clitest.NewAWSWorld(t)
	w.Run("scale", "data", "4").Want(t, 1, "the number of data nodes is in the spec: devctl:nodes.data.count", "next: change it there, then devctl -s prod up")
	w.Environ["DEVCTL_STACK"] = "local"
	w.Run("scale", "worker", "3").Want(t, 1, `the number of workers of stack "local" is in the spec: devctl:nodes.worker.min`, "next: change it there, then devctl up")
	w.Write("stacks/Pulumi.sea.yaml", clitest.ExampleSpecs[stacks.ProviderDigitalOcean])
	w.Environ["DEVCTL_STACK"] = "sea"
	w.Run("scale", "worker", "3").Want(t, 1, `the number of workers of stack "sea" is in the spec: devctl:nodes.worker.min`, "next: change it there, then devctl -s sea up")
}

func TestScaleDataOnDigitalOcean(t *testing.T) {
	t.Parallel()
	w := clitest.NewAWSWorld(t)
	w.Write("stacks/Pulumi.prod.yaml", strings.Replace(clitest.ExampleSpecs[stacks.ProviderDigitalOcean], "count: 4", "count: 4, max: 5, disk: 20GiB", 1))
	spec := w.Spec("prod")
	for _, secret := range spec.Secrets() {
		w.State.KnownSecrets[secret.Config] = clitest.Time
	}
	w.Fake.Sweeper = func(_, _ string) driver.Sweeper { return dodriver.Sweeper{Machines: &clitest.FakeDroplets{}} }
	w.Run("scale", "data", "6", "--yes").Want(t, 2, "devctl:nodes.data.max")
	w.Run("scale", "data", "5", "--yes").Want(t, 0, "Set devctl:nodes.data.count from 4 to 5")
	if n := len(w.Cluster.Deploys); n == 0 || len(w.Cluster.Deploys[n-1].Deployment.Disks) != 5 {
		t.Errorf("the deployments are %+v", w.Cluster.Deploys)
	}
	w.Env.Outputs["nodes"] = engine.Output{Value: map[string]any{"data-4": "10.10.0.4", "data-5": "10.10.0.5"}}
	w.Env.Outputs["disks"] = engine.Output{Value: map[string]any{"data-5": map[string]any{"id": "five"}}}
	w.Env.PreviewEvents = []engine.Event{clitest.Planned(engine.OpDelete, "index:Droplet", "data-5"), clitest.Planned(engine.OpDelete, "index:Volume", "disk-data-5")}
	w.Cluster.Volumes = map[string]string{"cache_redis": "data-5/five"}
	for range 2 { // the second time, the spec already has the number
		w.Run("scale", "data", "4", "--yes").Want(t, 1, "delete disk-data-5, nothing was changed: it contains volume cache_redis")
	}
	w.Env.PreviewEvents = append(w.Env.PreviewEvents, clitest.Planned(engine.OpDelete, "index:Volume", "disk-data-4"))
	w.Run("scale", "data", "4", "--yes").Want(t, 1, "cannot be restored, nothing was changed:\n  disk-data-4 is deleted\n")
}
