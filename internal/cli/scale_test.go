package cli

import (
	"context"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/internal/clouds/digitalocean/dodriver"
	"devctl/internal/clouds/driver"
	"devctl/internal/engine"
	"devctl/stacks"
)

// newScaleWorld returns a stack on AWS with two workers.
func newScaleWorld(t *testing.T) *world {
	t.Helper()
	w := newWorld(t)
	w.write("stacks/Pulumi.prod.yaml", exampleSpecs[stacks.ProviderAWS])
	w.environ["DEVCTL_STACK"] = "prod"
	w.cluster.statuses = []api.Status{testStatus()}
	w.cluster.scale = func(int) (api.WorkersResponse, error) { return api.WorkersResponse{Before: 2}, nil }
	return w
}

func TestScale(t *testing.T) {
	t.Parallel()
	w := newScaleWorld(t)
	r := w.run("scale", "worker", "2").want(t, 0)
	if d := cmp.Diff("12:00:00 Stack prod already has 2 workers\n12:00:00 Stack prod has 2 workers in 0.0s\n", r.err); d != "" {
		t.Error(d)
	}
	ctx, interrupt := context.WithCancel(t.Context())
	w.cluster.onStatus = func(int) { interrupt() }
	w.runContext(ctx, "scale", "worker", "3").want(t, 130, "cancelled: AWS continues", "next: devctl -s prod status --watch")
	if d := cmp.Diff([]int{2, 3}, w.cluster.scaled); d != "" {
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
		w := newScaleWorld(t)
		w.run(strings.Fields("scale "+args)...).want(t, 2, want, "next: devctl scale --help")
		if len(w.cluster.scaled) > 0 {
			t.Errorf("%s: the controllers were asked", args)
		}
	}
	w := newScaleWorld(t)
	w.run("scale", "data", "4").want(t, 1, "the number of data nodes is in the spec: devctl:nodes.data.count", "next: change it there, then devctl -s prod up")
	w.environ["DEVCTL_STACK"] = "local"
	w.run("scale", "worker", "3").want(t, 1, `the number of workers of stack "local" is in the spec: devctl:nodes.worker.min`, "next: change it there, then devctl up")
	w.write("stacks/Pulumi.sea.yaml", exampleSpecs[stacks.ProviderDigitalOcean])
	w.environ["DEVCTL_STACK"] = "sea"
	w.run("scale", "worker", "3").want(t, 1, `the number of workers of stack "sea" is in the spec: devctl:nodes.worker.min`, "next: change it there, then devctl -s sea up")
}

func TestScaleDataOnDigitalOcean(t *testing.T) {
	t.Parallel()
	w := newScaleWorld(t)
	w.write("stacks/Pulumi.prod.yaml", strings.Replace(exampleSpecs[stacks.ProviderDigitalOcean], "count: 4", "count: 4, max: 5, disk: 20GiB", 1))
	spec := w.spec("prod")
	for _, secret := range spec.Secrets() {
		w.state.secrets[secret.Config] = testTime
	}
	w.deps.sweeper = func(_, _ string) driver.Sweeper { return dodriver.Sweeper{Machines: &fakeDroplets{}} }
	w.run("scale", "data", "6", "--yes").want(t, 2, "devctl:nodes.data.max")
	w.run("scale", "data", "5", "--yes").want(t, 0, "Set devctl:nodes.data.count from 4 to 5")
	if n := len(w.cluster.deploys); n == 0 || len(w.cluster.deploys[n-1].Deployment.Disks) != 5 {
		t.Errorf("the deployments are %+v", w.cluster.deploys)
	}
	w.env.outputs["nodes"] = engine.Output{Value: map[string]any{"data-4": "10.10.0.4", "data-5": "10.10.0.5"}}
	w.env.outputs["disks"] = engine.Output{Value: map[string]any{"data-5": map[string]any{"id": "five"}}}
	w.env.preview = []engine.Event{planned(engine.OpDelete, "index:Droplet", "data-5"), planned(engine.OpDelete, "index:Volume", "disk-data-5")}
	w.cluster.volumes = map[string]string{"cache_redis": "data-5/five"}
	for range 2 { // the second time, the spec already has the number
		w.run("scale", "data", "4", "--yes").want(t, 1, "delete disk-data-5, nothing was changed: it contains volume cache_redis")
	}
	w.env.preview = append(w.env.preview, planned(engine.OpDelete, "index:Volume", "disk-data-4"))
	w.run("scale", "data", "4", "--yes").want(t, 1, "cannot be restored, nothing was changed:\n  disk-data-4 is deleted\n")
}
