package upcmd_test

import (
	"bytes"
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/images"
	"devctl/internal/cli/clitest"
	"devctl/internal/engine"
	"devctl/internal/ops/planfile"
)

// shrunk returns the preview of a stack that loses its last data node.
func shrunk() engine.Event {
	nodes := func(names ...string) []any {
		var all []any
		for _, name := range names {
			all = append(all, map[string]any{"name": name})
		}
		return all
	}
	e := clitest.Planned(engine.OpUpdate, "local:NodeGroup", "data", engine.PropertyChange{Path: "nodes", Kind: engine.ChangeUpdate, Old: "4", New: "3"})
	e.Old, e.New = map[string]any{"nodes": nodes("data-1", "data-2", "data-3", "data-4")}, map[string]any{"nodes": nodes("data-1", "data-2", "data-3")}
	return e
}

func planBasis(config, secret string) engine.Basis {
	return engine.Basis{
		Key: "admin-key-secret", Secrets: map[string]string{"devctl-secrets:redis-app": secret, "digitalocean:token": "rotates"},
		Resources: []engine.BasisResource{{URN: "urn:data", Type: "devctl:local:NodeGroup", Name: "data", Properties: map[string]engine.Output{
			"config": {Value: config}, "secrets": {Value: "data-keys-secret", Secret: true},
		}}},
	}
}

// plannedWorld returns a running stack with a planned change.
func plannedWorld(t *testing.T) (w *clitest.World, file string) {
	t.Helper()
	w = clitest.NewWorld(t)
	w.Env.PreviewEvents = []engine.Event{
		clitest.Planned(engine.OpUpdate, "local:NodeGroup", "data", engine.PropertyChange{Path: "config", Kind: engine.ChangeUpdate, Old: "{}", New: "{1}"}),
		clitest.Planned(engine.OpCreate, "pki:Password", "new", engine.PropertyChange{Path: "result", Kind: engine.ChangeAdd, New: "[unknown]"}),
		clitest.Planned(engine.OpSame, "local:Network", "network"),
	}
	w.Env.StateBasis = planBasis("{}", "app-secret")
	w.Cluster.Statuses = []api.Status{clitest.Status()}
	return w, filepath.Join(w.Dir, "plan.json")
}

// TestStateChangesAfterThePreview checks that an approval does not remove what somebody else has added on another machine.
func TestStateChangesAfterThePreview(t *testing.T) {
	t.Parallel()
	w, _ := plannedWorld(t)
	w.Env.OnRun = func(context.Context) { w.Env.StateBasis = planBasis("{4}", "app-secret") }
	w.Terminal("yes").Run("up").Want(t, 1, `somebody else has changed stack "local" since the preview, so no machine was changed`)
	if slices.Contains(w.Env.Calls, "up") || len(w.Cluster.Deploys) > 0 {
		t.Errorf("calls %q, %d deployments", w.Env.Calls, len(w.Cluster.Deploys))
	}
}

func TestWhatWasApprovedRuns(t *testing.T) {
	t.Parallel()
	w, file := plannedWorld(t)
	w.Run("preview", "--save-plan", file).Want(t, 0, "Saved the plan to DIR/plan.json. devctl up --plan DIR/plan.json applies it")
	info, err := os.Stat(file)
	if err != nil {
		t.Fatal(err)
	}
	if info.Mode().Perm() != 0o600 {
		t.Errorf("mode is %v", info.Mode())
	}
	data, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if bytes.Contains(data, []byte("-secret\"")) || bytes.Contains(data, []byte("app-secret")) || bytes.Contains(data, []byte("data-keys-secret")) {
		t.Errorf("a secret is in the plan:\n%s", data)
	}
	w.Env.Calls = nil
	w.Run("up", "--plan", file).Want(t, 0) // without a terminal and without --yes
	if d := cmp.Diff([]string{"open", "preview", "up", "supervise"}, w.Env.Calls); d != "" {
		t.Error(d)
	}
}

func TestPlanThatIsNotWhatWouldRun(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		change func(*clitest.World)
		want   []string
	}{
		"spec": {func(w *clitest.World) {
			w.Write("stacks/Pulumi.local.yaml", strings.Replace(clitest.LocalSpec, "data: {count: 3}", "data: {count: 4}", 1))
		}, []string{"spec: devctl:nodes.data.count was 3 in the plan, is 4\n"}},
		"program": {func(w *clitest.World) {
			set := clitest.Images()
			set.Services[3].Ref = "localhost/devctl/redis:new"
			w.Fake.Images = func() (*images.Set, error) { return set, nil }
		}, []string{"program: image redis was localhost/devctl/redis:0123456789ab in the plan, is localhost/devctl/redis:new\n"}},
		"state":  {func(w *clitest.World) { w.Env.StateBasis = planBasis("{2}", "app-secret") }, []string{"state: data nodes: config changed since the plan was created\n"}},
		"secret": {func(w *clitest.World) { w.Env.StateBasis = planBasis("{}", "other-secret") }, []string{"secrets: redis-app has a different value than in the plan\n"}},
		"a secret in the state": {func(w *clitest.World) {
			w.Env.StateBasis.Resources[0].Properties["secrets"] = engine.Output{Value: "new-keys-secret", Secret: true}
		}, []string{"state: data nodes: secrets changed since the plan was created\n"}},
		"drift": {func(w *clitest.World) {
			w.Env.PreviewEvents = append(w.Env.PreviewEvents, clitest.Planned(engine.OpUpdate, "local:NodeGroup", "worker", engine.PropertyChange{Path: "machines"}))
		}, []string{"operations: would update worker nodes (machines), which is not in the plan\n"}},
		"a value": {func(w *clitest.World) { w.Env.PreviewEvents[0].Diff[0].New = "{3}" }, []string{"operations: update data nodes: config changes differently than in the plan\n"}},
		"deployment": {func(w *clitest.World) { w.Cluster.Assigned = w.Cluster.Assigned[1:] }, []string{
			"deployment: would put redis-1.service on data-1, which is not in the plan\n"}},
		"all of it": {func(w *clitest.World) {
			w.Write("stacks/Pulumi.local.yaml", strings.Replace(clitest.LocalSpec, "shards: 3", "shards: 3, maxmemory: 96MiB", 1))
			w.Env.StateBasis = planBasis("{2}", "other-secret")
		}, []string{"spec: devctl:redis.maxmemory was \"64MiB\" in the plan, is \"96MiB\"\n", "state: data nodes", "secrets: redis-app", "deployment: would put redis-3.service on data-3"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w, file := plannedWorld(t)
			w.Run("preview", "--save-plan", file).Want(t, 0)
			tc.change(w)
			w.Env.Calls = nil
			w.Run("up", "--plan", file, "--yes").Want(t, 1, append(tc.want,
				"error: the plan is out of date, nothing was changed:\n  ", "next: devctl preview --save-plan FILE creates a new plan")...)
			if slices.Contains(w.Env.Calls, "up") || len(w.Cluster.Deploys) > 0 {
				t.Error("something was touched")
			}
		})
	}
}

// TestPlanCoversTasks changes a service that has no unit until it runs, on a stack that is not up and on one that is.
func TestPlanCoversTasks(t *testing.T) {
	t.Parallel()
	const file = `services:
  clean: {image: "store:1", command: [old], x-devctl: {schedule: "0 3 * * *"}}
  web: {image: "store:1", expose: [80], environment: {TOKEN: "${TOKEN}"}}
`
	for _, isUp := range []bool{false, true} {
		w, _ := clitest.WithServices(t)
		if w.DeployFile(file); !isUp {
			w.Env.Outputs = nil
		}
		plan := filepath.Join(w.Dir, "plan.json")
		w.Run("preview", "--save-plan", plan).Want(t, 0)
		w.Write("stacks/team.yaml", strings.Replace(file, "old", "new", 1))
		w.Run("up", "--plan", plan).Want(t, 1, "nothing was changed:\n  services: clean has a different value than in the plan\nnext: ")
	}
}

func TestUpAsksIfTheDeploymentIsUnknown(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t).Terminal("n")
	w.Cluster.Deaf = os.ErrDeadlineExceeded
	w.Run("up").Want(t, 130, "the controllers do not respond", "[y/N]")
}

func TestPreviewOfWhatCannotBeDeployed(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Write("stacks/Pulumi.local.yaml", strings.NewReplacer("shards: 3", "shards: 0", "data: {count: 3}", "data: {count: 0}").Replace(clitest.LocalSpec))
	w.Run("preview", "--save-plan", filepath.Join(w.Dir, "plan.json")).Want(t, 1, "the number of Redis shards cannot change from 3 to 0")
	w.Write("stacks/Pulumi.local.yaml", strings.Replace(clitest.LocalSpec, "shards", "shrads", 1))
	w.Run("preview", "--detailed-exitcode").Want(t, 1, "shrads")
	w.Run("preview", "--ofline", "--detailed-exitcode").Want(t, 1, "--ofline")
}

func TestPlanFilesThatAreNone(t *testing.T) {
	t.Parallel()
	w, file := plannedWorld(t)
	w.Write("plan.json", `{"format": "devctl-plan", "version": 7}`)
	w.Run("up", "--plan", file).Want(t, 1, "error: nothing was changed: DIR/plan.json was created by a newer devctl: its version is 7", "next: devctl preview --save-plan FILE creates a plan")
	w.Write("plan.json", "planned")
	w.Run("up", "--plan", file).Want(t, 1, "DIR/plan.json is not a devctl plan")
	w.Run("up", "--plan", file+"x").Want(t, 1, "read plan: open DIR/plan.jsonx: no such file or directory")
	if w.Touched() {
		t.Errorf("touched: %v", w.Env.Calls)
	}
	w.Run("preview", "--save-plan", filepath.Join(w.Dir, "none", "plan.json")).Want(t, 1, "write plan DIR/none/plan.json")
}

func TestGuard(t *testing.T) {
	t.Parallel()
	network := clitest.Planned(engine.OpReplace, "local:Network", "network", engine.PropertyChange{Path: "cidr", Kind: engine.ChangeUpdate, Old: "a", New: "b", Replaces: true})
	for name, tc := range map[string]struct {
		args   string
		events []engine.Event
		code   int
		want   []string
	}{
		"not named": {"up --yes", []engine.Event{shrunk(), network}, 1, []string{
			"error: this would delete resources that cannot be restored, nothing was changed:\n  network is replaced (cidr)\n  data-4 is deleted\n",
			"next: to allow this: devctl up --allow-replace network,data-4\n"}},
		"repeated":   {"up --yes --allow-replace data-4 --allow-replace network", []engine.Event{shrunk(), network}, 0, nil},
		"not needed": {"up --yes --allow-replace main-2", nil, 0, nil},
		"unknown": {"up --yes --allow-replace dta-4", []engine.Event{shrunk()}, 2, []string{
			`--allow-replace does not take "dta-4": stack "local" has no such node; did you mean "data-4"? (use network, main-1, main-2, main-3, data-1, data-2, data-3, data-4)`}},
		"a worker": {"up --yes --allow-replace worker-1", nil, 2, []string{
			`--allow-replace does not take "worker-1": workers hold no data`}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := clitest.NewWorld(t)
			w.Env.PreviewEvents, w.Cluster.Statuses = tc.events, []api.Status{clitest.Status()}
			w.Run(strings.Fields(tc.args)...).Want(t, tc.code, tc.want...)
			if ran := slices.Contains(w.Env.Calls, "up"); ran != (tc.code == 0) {
				t.Errorf("ran: %v", ran)
			}
		})
	}
}

// TestDropletIsSpared checks that devctl waits until the others can do without a droplet, because the engine does not
// wait.
func TestDropletIsSpared(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Env.PreviewEvents = []engine.Event{clitest.Planned(engine.OpReplace, "do:Droplet", "main-1", engine.PropertyChange{Path: "userData", Replaces: true})}
	lame := clitest.Status()
	lame.Etcd.Healthy = 2
	w.Cluster.Statuses = []api.Status{lame, lame, clitest.Status()}
	w.Env.OnRun = func(context.Context) {
		if slices.Contains(w.Env.Calls, "up") && len(w.Cluster.Statuses) > 1 {
			t.Error("main-1 was replaced while another main was away")
		}
	}
	w.Run("up", "--yes", "--allow-replace", "main-1").Want(t, 0)

	w = clitest.NewWorld(t)
	w.Env.PreviewEvents = []engine.Event{clitest.Planned(engine.OpReplace, "do:Droplet", "main-1", engine.PropertyChange{Path: "userData", Replaces: true})}
	w.Cluster.Failures = []error{os.ErrDeadlineExceeded}
	w.Run("up", "--yes", "--allow-replace", "main-1").Want(t, 1, "error: replace main-1, nothing was changed: ", "next: devctl status shows what is missing")
	if slices.Contains(w.Env.Calls, "up") {
		t.Error("main-1 was replaced without an answer")
	}
}

func TestGuardOnANewStack(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Env.Present, w.Cluster.Statuses = false, []api.Status{clitest.Status()}
	w.Run("up", "--yes", "--allow-replace", "data-9").Want(t, 2, `--allow-replace does not take "data-9"`)
	w.Env.Calls = nil
	w.Run("up", "--yes").Want(t, 0)
	if d := cmp.Diff([]string{"open", "up", "supervise"}, w.Env.Calls); d != "" {
		t.Errorf("a new stack is looked at first: %s", d)
	}
}

// TestGuardOnATerminal checks that devctl shows the plan before it refuses, and does not ask.
func TestGuardOnATerminal(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t).Terminal("y")
	w.Env.PreviewEvents = []engine.Event{shrunk()}
	r := w.Run("up").Want(t, 1, "- data-4 is removed", "data-4 is deleted: up does this only with --allow-replace data-4", "nothing was changed")
	if strings.Contains(r.Err, "[y/N]") {
		t.Errorf("asked:\n%s", r.Err)
	}
}

func TestSavedPlanCarriesItsPermission(t *testing.T) {
	t.Parallel()
	w, file := plannedWorld(t)
	w.Env.PreviewEvents = []engine.Event{shrunk()}
	w.Run("preview", "--save-plan", file).Want(t, 1, "error: no plan was saved: this would delete", "next: to allow this: devctl preview --save-plan DIR/plan.json --allow-replace data-4\n")
	if _, err := os.Stat(file); !os.IsNotExist(err) {
		t.Errorf("a plan was saved: %v", err)
	}
	w.Run("preview", "--allow-replace", "data-4").Want(t, 0)
	w.Run("preview", "--save-plan", file, "--allow-replace", "data-4").Want(t, 0)
	w.Run("up", "--plan", file).Want(t, 0)
	if d := cmp.Diff([]string{"data-4"}, w.Env.Allowed); d != "" {
		t.Errorf("the stack is opened with other names than the plan was made with: %s", d)
	}
}

func TestUpRefusesWhatTheControllersWouldRefuse(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Env.PreviewEvents = []engine.Event{shrunk()}
	for i := range w.Cluster.Assigned {
		if w.Cluster.Assigned[i].Shard == 2 {
			w.Cluster.Assigned[i].Node = "data-4" // all members of the shard
		}
	}
	w.Run("up", "--yes", "--allow-replace", "data-4").Want(t, 1, "the controllers would refuse the deployment, nothing was changed: Redis shard 2 would lose all of its members")
	if slices.Contains(w.Env.Calls, "up") {
		t.Error("machines were changed")
	}
}

// TestNodesThatGoAreDrainedFirst checks that the controllers move the data of a node before its machine is deleted.
func TestNodesThatGoAreDrainedFirst(t *testing.T) {
	t.Parallel()
	node := func(name string) api.Identity { return api.Identity{Stack: "local", Name: name, Role: api.RoleData} }
	had := &api.Deployment{Stack: "local", Redis: api.RedisSpec{MaxMemory: 42}, Nodes: []api.Identity{node("data-3"), node("data-4")}}

	t.Run("they have", func(t *testing.T) {
		t.Parallel()
		w := clitest.NewWorld(t)
		w.Env.PreviewEvents, w.Cluster.Desired = []engine.Event{shrunk()}, had
		w.Cluster.Statuses = []api.Status{clitest.Status()}
		w.Run("up", "--yes", "--allow-replace", "data-4").Want(t, 0, "Moved the Redis data of data-4 to other nodes")
		if len(w.Cluster.Deploys) != 2 {
			t.Fatalf("%d deployments, want one before the machine goes and one after", len(w.Cluster.Deploys))
		}
		want := api.DeployRequest{Base: "rev1", Deployment: api.Deployment{Stack: "local", Redis: had.Redis, Nodes: had.Nodes[:1]}}
		if d := cmp.Diff(want, w.Cluster.Deploys[0]); d != "" {
			t.Errorf("the first is more than what runs without the node (-want +got):\n%s", d)
		}
	})
	t.Run("they refuse", func(t *testing.T) {
		t.Parallel()
		w := clitest.NewWorld(t)
		w.Env.PreviewEvents, w.Cluster.Desired = []engine.Event{shrunk()}, had
		w.Cluster.Refuse = &api.Error{Status: 409, Message: "cannot deploy: Redis shard 2 would lose all of its members"}
		w.Run("up", "--yes", "--allow-replace", "data-4").Want(t, 1,
			"move the Redis data of data-4 to other nodes, no machine was changed", "Redis shard 2 would lose all of its members", "next: devctl status")
		if slices.Contains(w.Env.Calls, "up") {
			t.Error("machines were changed")
		}
	})
}

func TestDeployPreview(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	if r := w.Run("deploy", "--preview").Want(t, 0); r.Out != "No changes: the deployment of stack local matches the spec.\n" {
		t.Errorf("stdout:\n%s", r.Out)
	}
	w.Write("stacks/Pulumi.local.yaml", strings.Replace(clitest.LocalSpec, "shards: 3", "shards: 3, maxmemory: 96MiB", 1))
	clitest.Golden(t, "deploy-preview.txt", w.Run("deploy", "--preview").Want(t, 0).Out)
	r := w.Run("deploy", "--preview", "-o", "markdown").Want(t, 0)
	if !strings.Contains(r.Out, "| **deployment** |") {
		t.Errorf("stdout:\n%s", r.Out)
	}
	w.Write("stacks/Pulumi.local.yaml", strings.NewReplacer("shards: 3", "shards: 0", "data: {count: 3}", "data: {count: 0}").Replace(clitest.LocalSpec))
	w.Run("deploy", "--preview").Want(t, 1, "the controllers would refuse the deployment, nothing was changed: the number of Redis shards cannot change from 3 to 0")
	w.Cluster.Deaf = os.ErrDeadlineExceeded
	w.Run("deploy", "--preview").Want(t, 1, `cannot find out what runs on stack "local": the controllers do not respond`, "next: devctl status")
	w.Run("deploy", "-o", "json").Want(t, 2, "--output only works with --preview")
	if len(w.Cluster.Deploys) > 0 || len(w.Env.Calls) > 0 {
		t.Error("something was touched")
	}
}

func TestPreviewOfTheDeployment(t *testing.T) {
	t.Parallel()
	spec := strings.Replace(clitest.LocalSpec, "shards: 3", "shards: 3, maxmemory: 96MiB", 1)
	for name, tc := range map[string]struct {
		change func(*clitest.World)
		want   []string
	}{
		"nothing": {func(*clitest.World) {}, []string{"No changes"}},
		"a change": {func(w *clitest.World) { w.Write("stacks/Pulumi.local.yaml", spec) }, []string{
			"deployment\n", "~ file /etc/devctl/services/redis-1", "- maxmemory 67108864\n", "+ maxmemory 100663296\n", "Stack local: the deployment changes"}},
		"a setting of the controllers": {func(w *clitest.World) {
			w.DeployFile("")
			w.Write("stacks/Pulumi.local.yaml", clitest.LocalSpec+"  devctl:backups: {keep: 1}\n")
		}, []string{"backups.keep: 28 → 1", "the deployment changes"}},
		"not up": {func(w *clitest.World) { w.Env.Outputs = nil }, []string{"deployment\n", "  + start haproxy, keepalived on worker-1, worker-2; redis-1 on data-1, data-2;"}},
		"no answer": {func(w *clitest.World) { w.Cluster.Deaf = os.ErrDeadlineExceeded }, []string{
			"What the deployment changes on the nodes: the controllers do not respond."}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := clitest.NewWorld(t)
			tc.change(w)
			r := w.Run("preview").Want(t, 0)
			sentences := strings.Join(strings.Fields(r.Out), " ") // lines may break anywhere
			for _, text := range tc.want {
				if !strings.Contains(r.Out, text) && !strings.Contains(sentences, text) {
					t.Errorf("preview does not say %q:\n%s", text, r.Out)
				}
			}
			for _, secret := range clitest.Outputs().Secrets {
				if strings.Contains(r.Out, secret) {
					t.Errorf("the preview shows %q", secret)
				}
			}
			var plan struct{ Groups []struct{ Name string } }
			if err := json.Unmarshal([]byte(w.Run("preview", "-o", "json").Want(t, 0).Out), &plan); err != nil {
				t.Error(err)
			}
		})
	}
}

// TestPlanUndoesNoHotfix deploys something else between a plan and its approval. The units then change as the plan has said.
func TestPlanUndoesNoHotfix(t *testing.T) {
	t.Parallel()
	const running = `services:
  web: {image: "store:1", expose: [80], environment: {LIMIT: "1"}}
  clean: {image: "store:1", command: [old], x-devctl: {schedule: "0 3 * * *"}}
`
	next := strings.Replace(running, "store:1", "store:2", 1)
	for name, tc := range map[string]struct {
		hotfix, spec, refusal string
	}{
		"a variable":    {hotfix: strings.Replace(running, `LIMIT: "1"`, `LIMIT: "2"`, 1), refusal: "has changed service web since the plan"},
		"a task":        {hotfix: strings.Replace(running, "old", "new", 1), refusal: "has changed service clean since the plan"},
		"a new service": {hotfix: running + `  fix: {image: "store:1"}`, refusal: "has changed service fix since the plan"},
		"a setting":     {hotfix: running, spec: "  devctl:backups: {keep: 50}\n", refusal: "has changed backups.keep since the plan"},
		"no change":     {hotfix: running},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w, _ := clitest.WithServices(t)
			w.Env.StateBasis = planBasis("{}", "app-secret")
			w.DeployFile(running)
			plan := filepath.Join(w.Dir, "plan")
			w.Write("stacks/team.yaml", next)
			w.Run("preview", "--save-plan", plan).Want(t, 0)

			w.Write("stacks/Pulumi.local.yaml", ownerSpec+tc.spec)
			w.DeployFile(tc.hotfix)
			w.Write("stacks/Pulumi.local.yaml", ownerSpec)
			w.Write("stacks/team.yaml", next)
			deploys := len(w.Cluster.Deploys)

			if tc.refusal == "" {
				w.Run("up", "--plan", plan).Want(t, 0)
				return
			}
			w.Run("up", "--plan", plan).Want(t, 1, "the plan is out of date", tc.refusal, "next: devctl history lists the releases")
			if len(w.Cluster.Deploys) > deploys {
				t.Error("the hotfix is gone")
			}
		})
	}
}

func TestPlanNeedsTheControllers(t *testing.T) {
	t.Parallel()
	w, _ := clitest.WithServices(t)
	w.Env.StateBasis = planBasis("{}", "app-secret")
	w.DeployFile(shopFile)
	plan := filepath.Join(w.Dir, "plan")
	w.Run("preview", "--save-plan", plan).Want(t, 0)

	w.Cluster.Deaf = os.ErrDeadlineExceeded
	w.Run("up", "--plan", plan).Want(t, 1, "cannot check that the plan is up to date, nothing was changed: the controllers do not respond")

	blind := filepath.Join(w.Dir, "blind")
	w.Run("preview", "--save-plan", blind).Want(t, 1, "no plan was saved, because it could undo a later deployment: the controllers do not respond")
	if _, err := os.Stat(blind); err == nil {
		t.Error("the plan was saved")
	}
}

// An offline preview can save such a plan.
func TestPlanThatSawNoServicesIsRefused(t *testing.T) {
	t.Parallel()
	w, _ := clitest.WithServices(t)
	w.Env.StateBasis = planBasis("{}", "app-secret")
	w.DeployFile(shopFile)
	path := filepath.Join(w.Dir, "plan")
	w.Run("preview", "--save-plan", path).Want(t, 0)

	plan, err := planfile.Read(path)
	if err != nil {
		t.Fatal(err)
	}
	plan.Compared = nil
	if err := planfile.Write(path, plan); err != nil {
		t.Fatal(err)
	}

	w.Run("up", "--plan", path).Want(t, 1, "a deployment may have come after the plan")
}

func TestPlanOutlivesTheDeploymentOfAnApp(t *testing.T) {
	t.Parallel()
	w := withApps(t)
	w.Env.StateBasis = planBasis("{}", "app-secret")
	w.deploy(w.folder(site("web", "wiki.test"), ""), "wiki")
	plan := filepath.Join(w.Dir, "plan")
	w.Write("stacks/team.yaml", site("shop", "shop.test"))
	w.Run("preview", "--save-plan", plan).Want(t, 0)

	w.deploy(w.folder(site("web", "tool.test"), ""), "tool")

	w.Run("up", "--plan", plan).Want(t, 0)
}
