package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/internal/cli/planview"
	"devctl/internal/clouds/localcloud"
	"devctl/internal/engine"
	"devctl/internal/ops/remote"
	"devctl/stacks"
	"devctl/test/poll"
)

func TestUp(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.env.up = creation()
	w.cluster.changed = true
	w.cluster.statuses = []api.Status{testStatus()}
	r := w.run("up", "--yes").want(t, 0)
	golden(t, "up.txt", r.out)
	golden(t, "up.log", r.err)
	if d := cmp.Diff([]string{"open", "preview", "up", "supervise"}, w.env.calls); d != "" {
		t.Error(d)
	}
}

func TestUpWithNothingToChange(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.cluster.statuses = []api.Status{testStatus()}
	r := w.run("up", "--yes").want(t, 0)
	if !strings.HasPrefix(r.out, "No changes: stack local is up, 8 nodes, 3 Redis shards.\n") {
		t.Errorf("stdout:\n%s", r.out)
	}
}

// TestUpUpdatesOnlyWhatIsToBeUpdated checks that the engine does not run again after a preview without changes.
func TestUpUpdatesOnlyWhatIsToBeUpdated(t *testing.T) {
	t.Parallel()
	same, err := decodeOutputs(engineOutputs(testOutputs())) // the program decodes them too
	if err != nil {
		t.Fatal(err)
	}
	moved := new(*same)
	moved.StatsURL = "http://198.18.0.10:7021/stats"
	for name, c := range map[string]struct {
		made    *stacks.Outputs
		preview []engine.Event
		want    []string
	}{
		"nothing":        {same, nil, []string{"open", "preview", "supervise"}},
		"an output":      {moved, nil, []string{"open", "preview", "up", "supervise"}},
		"a resource":     {same, []engine.Event{event(engine.KindPlanned, engine.OpUpdate, "local:NodeGroup", "worker")}, []string{"open", "preview", "up", "supervise"}},
		"unknown values": {nil, nil, []string{"open", "preview", "up", "supervise"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t)
			w.env.made, w.env.preview = c.made, c.preview
			w.cluster.statuses = []api.Status{testStatus()}
			w.run("up", "--yes").want(t, 0)
			if d := cmp.Diff(c.want, w.env.calls); d != "" {
				t.Error(d)
			}
		})
	}
}

func TestUpAsksOnATerminal(t *testing.T) {
	t.Parallel()
	plan := []engine.Event{event(engine.KindPlanned, engine.OpCreate, "local:Network", "network")}
	for answer, code := range map[string]int{"y": 0, "yes": 0, "n": 130, "": 130, "sure": 130} {
		w := newWorld(t).terminal(answer)
		w.env.preview, w.env.up = plan, creation()
		w.cluster.statuses = []api.Status{testStatus()}
		r := w.run("up").want(t, code, "+ create network", "Stack local: 1 to create.", "Make these changes to stack local? [y/N]")
		want := []string{"open", "preview", "up", "supervise"}
		if code != 0 {
			want = want[:2]
			r.want(t, code, "cancelled: nothing was changed")
		}
		if d := cmp.Diff(want, w.env.calls); d != "" {
			t.Errorf("answer %q: %s", answer, d)
		}
	}
}

func TestUpDoesNotAskWhenThereIsNothingToChange(t *testing.T) {
	t.Parallel()
	w := newWorld(t).terminal()
	w.env.preview = []engine.Event{event(engine.KindPlanned, engine.OpSame, "local:Network", "network")}
	w.cluster.statuses = []api.Status{testStatus()}
	if r := w.run("up").want(t, 0); strings.Contains(r.err, "[y/N]") || !strings.Contains(r.out, "No changes") {
		t.Errorf("stdout:\n%s\nstderr:\n%s", r.out, r.err)
	}
}

func TestUpChecksEverythingFirst(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		prepare func(*world)
		code    int
		want    []string
	}{
		"spec": {func(w *world) {
			w.write("stacks/Pulumi.local.yaml", strings.Replace(localSpec, "count: 3", "count: 4", 1))
		}, 2, []string{"devctl:nodes.main.count", "nothing was changed"}},
		"neighbour": {func(w *world) { w.write("stacks/Pulumi.alpha.yaml", localSpec) }, 2, []string{"must not overlap", "alpha", "nothing was changed"}},
		"stack":     {func(w *world) { w.environ["DEVCTL_STACK"] = "locla" }, 2, []string{`stack "locla" does not exist`, "local"}},
		"machine": {func(w *world) {
			w.deps.preflight = func(context.Context, localcloud.PreflightArgs) []error {
				return []error{errors.New("no Docker engine answers: start it"), errors.New("the network overlaps: choose another")}
			}
		}, 1, []string{"not ready for stack \"local\", nothing was changed:\n  no Docker engine answers: start it\n  the network overlaps: choose another\n", "next: devctl doctor"}},
		"credentials": {func(w *world) {
			w.deps.credentials = func(context.Context, *stacks.Spec) error { return errors.New("there are no credentials; sign in") }
		}, 1, []string{"not ready for stack \"local\", nothing was changed:\n  there are no credentials; sign in\n", "next: devctl doctor"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t)
			tc.prepare(w)
			w.run("up", "--yes").want(t, tc.code, tc.want...)
			if w.touched() {
				t.Errorf("touched: %v", w.env.calls)
			}
		})
	}
}

func TestUpThatFails(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.env.exists = false
	w.env.up = creation()[:3]
	w.env.fail = &engine.FailedError{Op: "up", Dir: "/runs/1", Failures: []engine.Failure{
		{Type: "devctl:local:NodeGroup", Name: "main", Op: engine.OpCreate, Message: "main-1: unit etcd.service failed\nlast line of its log"},
		{Message: "the program stopped"},
	}}
	w.run("up", "--yes").want(t, 1,
		"error: up failed:\n  create main nodes: main-1: unit etcd.service failed\n    last line of its log\n  the program stopped\n",
		"next: devctl up continues where it stopped; devctl doctor checks this machine; the log is in /runs/1\n")
	if len(w.cluster.deploys) != 0 {
		t.Error("deployed on a stack that failed")
	}
	failure := w.env.fail
	w.env.exists, w.env.fail, w.cluster.statuses = true, nil, []api.Status{testStatus()}
	w.env.onRun = func(context.Context) {
		if w.env.calls[len(w.env.calls)-1] == "up" { // not the preview
			w.env.fail = failure
		}
	}
	w.env.preview = []engine.Event{planned(engine.OpReplace, "do:Droplet", "main-2", engine.PropertyChange{Path: "userData", Replaces: true})}
	w.run("up", "--yes", "--allow-replace", "main-2").want(t, 1, "next: devctl up --allow-replace main-2 continues where it stopped; ")
}

// TestDeploymentIsHandedOverWhileMachinesBoot checks that `up` sends the deployment as soon as there are main nodes,
// and not earlier.
func TestDeploymentIsHandedOverWhileMachinesBoot(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		exists bool
		events []engine.Event
		early  bool
	}{
		"main nodes begin": {false, creation()[:3], true},
		"only the network": {false, creation()[:2], false},
		"it is not new":    {true, creation()[:3], false},
	} {
		w := newWorld(t)
		w.env.exists, w.env.made, w.env.up = tc.exists, testOutputs(), tc.events
		w.env.fail = errors.New("the machines do not come up")
		handed := make(chan struct{})
		w.cluster.onDeploy = sync.OnceFunc(func() { close(handed) })
		w.env.onRun = func(context.Context) {
			if tc.early {
				select {
				case <-handed:
				case <-time.After(poll.Limit):
				}
			}
		}
		w.run("up", "--yes").want(t, 1)
		if early := len(w.cluster.deploys) > 0; early != tc.early {
			t.Errorf("%s: handed over: %v", name, early)
		}
	}
}

func TestUpOfAStackThatSomebodyElseChanges(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.env.fail = &engine.LockedError{Stack: "local", PID: 42, User: "alice", Host: "here", Since: testTime, Lock: "/lock"}
	w.run("up", "--yes").want(t, 1, `stack "local" is being changed by process 42 of alice on here`)
}

func TestPreview(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.env.preview = []engine.Event{
		event(engine.KindPlanned, engine.OpSame, "local:Network", "network"),
		event(engine.KindPlanned, engine.OpCreate, "local:NodeGroup", "data"),
	}
	r := w.run("preview").want(t, 0)
	golden(t, "preview.txt", r.out)
	w.run("preview", "--detailed-exitcode").want(t, 2)
	var plan planview.Plan
	if err := json.Unmarshal([]byte(w.run("preview", "-o", "json").want(t, 0).out), &plan); err != nil || len(plan.Changes) != 1 || plan.Summary["create"] != 1 {
		t.Errorf("plan %+v, %v", plan, err)
	}
	w.env.preview = w.env.preview[:1]
	w.run("preview", "--detailed-exitcode").want(t, 0)
	w.cluster.deaf = os.ErrDeadlineExceeded
	w.run("preview", "--detailed-exitcode").want(t, 1, "the controllers do not respond")
	for _, call := range w.env.calls {
		if call != "open" && call != "preview" {
			t.Errorf("preview called %s", call)
		}
	}
}

func TestRefresh(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.run("refresh", "--yes").want(t, 0, "No changes: the state of stack local is up to date.")
	w.env.refresh = []engine.Event{
		event(engine.KindFinished, engine.OpSame, "local:Network", "network"),
		event(engine.KindFinished, engine.OpUpdate, "local:NodeGroup", "data"),
	}
	w.run("refresh", "--yes").want(t, 0, "data nodes: changed", "devctl up repairs it.")
	w.env.exists = false
	w.run("refresh", "--yes").want(t, 1, `stack "local" is not up`, "next: devctl up")
}

func TestDestroy(t *testing.T) {
	t.Parallel()
	for typed, code := range map[string]int{"local": 0, "loca": 130, "y": 130, "": 130} {
		w := newWorld(t).terminal(typed)
		r := w.run("destroy").want(t, code, "This removes stack local and all its data: 8 nodes on local.\nType the stack's name to continue: ")
		if code != 0 {
			r.want(t, code, "nothing was changed")
			if w.touched() {
				t.Errorf("typed %q: touched %v", typed, w.env.calls)
			}
			continue
		}
		r.want(t, 0, "Removed stack local completely.")
		if d := cmp.Diff([]string{"open", "destroy", "remove"}, w.env.calls); d != "" {
			t.Error(d)
		}
	}
}

// TestDestroyRemovesWhatNoStateKnows checks that destroy removes the resources of a killed run even without a spec.
func TestDestroyRemovesWhatNoStateKnows(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.env.exists, w.env.leftover = false, []string{"container devctl-local-data-1", "volume " + strings.Repeat("0a", 32), "network devctl-local"}
	w.write("stacks/Pulumi.local.yaml", "no: spec\n")
	w.run("destroy", "--yes").want(t, 0, "using the Docker resources of stack local",
		"Removing resources of stack local that are not in its state: container devctl-local-data-1, network devctl-local, unnamed volumes (1).", "Removed stack local completely.")
	if d := cmp.Diff([]string{"open", "sweep"}, w.env.calls); d != "" {
		t.Error(d)
	}
}

// TestRemedies checks errors that running the command again cannot solve.
func TestRemedies(t *testing.T) {
	t.Parallel()
	for message, want := range map[string]string{
		"DELETE https://api.digitalocean.com/v2/vpcs/5f0c: 403 Can not delete default VPCs":                                               "this VPC is the default of its region; ",
		"POST https://api.digitalocean.com/v2/vpcs: 422 This range/size overlaps with another VPC network in your account: x 10.0.0.0/20": "if that VPC has this stack's name and is empty, ",
		"InvalidPermission.Duplicate: the specified rule already exists":                                                                  "if an interrupted update has left this resource ",
		"Error creating Spaces bucket: BucketAlreadyExists":                                                                               "if this bucket is yours and empty, ",
		"Tried to create resource record set [name='a.example.com.', type='A'] but it already exists":                                     "if nothing uses this DNS name, ",
		"VolumeInUse: Volume vol-1 is currently attached to i-1":                                                                          "if the disk's node stays, detach ",
	} {
		w := newWorld(t)
		w.env.fail = &engine.FailedError{Op: "destroy", Dir: "/runs/1", Failures: []engine.Failure{{Type: "digitalocean:index/vpc:Vpc", Name: "network", Op: engine.OpDelete, Message: message}}}
		w.run("destroy", "--yes").want(t, 1, "delete VPC network: "+message, "next: "+want, "; then devctl destroy continues where it stopped; ")
	}
}

func TestDeploymentTimeLimits(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		given    time.Duration
		provider string
		want     time.Duration
	}{{0, stacks.ProviderLocal, 5 * time.Minute}, {0, stacks.ProviderDigitalOcean, 15 * time.Minute}, {time.Minute, stacks.ProviderDigitalOcean, time.Minute}} {
		if got := (upOptions{timeout: tc.given}).limit(tc.provider); got != tc.want {
			t.Errorf("--timeout %s on %s is %s, want %s", tc.given, tc.provider, got, tc.want)
		}
	}
}

func TestDestroyWithoutDocker(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.deps.leftovers = func(context.Context, string) ([]string, error) { return nil, errors.New("no Docker engine answers") }
	w.run("destroy", "--yes").want(t, 1, "error: nothing was changed: no Docker engine answers", "next: devctl doctor")
	if w.touched() {
		t.Error("something was touched")
	}
}

// TestCommandsOnCloudMachines checks that commands reach the machines over SSH, and through a main node if they have no public address.
func TestCommandsOnCloudMachines(t *testing.T) {
	t.Parallel()
	aws, err := os.ReadFile("../../stacks/Pulumi.aws.yaml")
	if err != nil {
		t.Fatal(err)
	}
	w := newWorld(t)
	w.write("stacks/Pulumi.local.yaml", string(aws))
	out := testOutputs()
	out.Controllers = []string{"203.0.113.1:9443", "203.0.113.2:9443", "203.0.113.3:9443"}
	w.env.outputs, w.cluster.journal = engineOutputs(out), map[string]string{"main-2": "line\n"}
	st := testStatus()
	st.Nodes, st.Missing = st.Nodes[1:], st.Nodes[:1]
	w.cluster.statuses = []api.Status{st}
	var calls []string
	w.deps.ssh = func(_ context.Context, s remote.Session, argv []string) (int, error) {
		calls = append(calls, fmt.Sprintf("%s via %q: %q", s.Address, s.Via.Address, argv))
		return len(calls), nil
	}
	w.run("exec", "main-2", "--", "ls", "-l").want(t, 1)
	w.run("exec", "worker-1", "true").want(t, 2)
	w.run("ssh", "data-3").want(t, 3)
	w.run("ssh", "main-1").want(t, 4)
	want := []string{
		`203.0.113.2 via "": ["ls" "-l"]`, `198.18.0.21 via "203.0.113.2": ["true"]`, `198.18.0.103 via "203.0.113.2": ["/bin/bash" "--login"]`,
		`203.0.113.1 via "": ["/bin/bash" "--login"]`,
	}
	if d := cmp.Diff(want, calls); d != "" {
		t.Error(d)
	}
	w.run("ssh", "main-9").want(t, 2, `stack "local" has no node "main-9"`, "next: devctl status")
	w.deps.ssh = func(context.Context, remote.Session, []string) (int, error) { return 0, remote.ErrSSH }
	w.run("ssh", "main-2").want(t, 1, `error: run "/bin/bash" on main-2: ssh failed`, "devctl:sshKeys")
	if r := w.run("logs", "main-2").want(t, 0); r.out != "line\n" { // the controllers send them
		t.Errorf("the logs are %q", r.out)
	}
}

func TestMessagesDuringProgressDoNotTearIt(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.env.onRun = func(context.Context) { w.deps.say("The passphrase is in a file.") }
	w.run("preview").want(t, 0, "12:00:00 The passphrase is in a file.\n")
}

func TestDestroyOfNothing(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.env.exists = false
	w.run("destroy", "--yes", "--purge-cache").want(t, 0, "Nothing to destroy: stack local is not up", "Removed cached images and volumes")
	if d := cmp.Diff([]string{"open", "purge"}, w.env.calls); d != "" {
		t.Error(d)
	}
}

func TestDestroyWithoutAUsableSpec(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.write("stacks/Pulumi.local.yaml", "no: spec\n")
	w.run("destroy", "--yes").want(t, 0, "warning: ", "using the state of stack local", "Removed stack local")
	w.env.exists, w.env.calls = false, nil
	w.run("destroy", "--yes").want(t, 2)
	if w.touched() {
		t.Errorf("touched: %v", w.env.calls)
	}
}

func TestStackList(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.write("stacks/Pulumi.alpha.yaml", localSpec)
	w.write("stacks/Pulumi.broken.yaml", "no: spec\n")
	w.deps.list = func(context.Context) ([]engine.StackInfo, error) {
		return []engine.StackInfo{
			{Name: "gone", LastUpdate: testTime, Resources: 12},
			{Name: "local", LastUpdate: testTime, Resources: 12},
			{Name: "alpha", Resources: 1},
			{Name: "previewed", Resources: 0},
		}, nil
	}
	var got []stackView
	if err := json.Unmarshal([]byte(w.run("stack", "ls", "-o", "json").want(t, 0).out), &got); err != nil {
		t.Fatal(err)
	}
	updated := testTime
	want := []stackView{
		{Name: "alpha", Provider: "local", State: "not created", Nodes: 8, Spec: "ok"},
		{Name: "broken", State: "not created", Spec: "invalid"},
		{Name: "gone", State: "created", Updated: &updated, Spec: "missing"},
		{Name: "local", Provider: "local", State: "created", Nodes: 8, Updated: &updated, Spec: "ok", Selected: true},
	}
	if d := cmp.Diff(want, got); d != "" {
		t.Error(d)
	}
}

func TestQuietLeavesDataOnly(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.env.up = creation()
	w.cluster.statuses = []api.Status{testStatus()}
	r := w.run("up", "--yes", "-q").want(t, 0)
	if r.err != "" || r.out == "" {
		t.Errorf("stdout:\n%s\nstderr:\n%s", r.out, r.err)
	}
}
