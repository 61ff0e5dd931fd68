package upcmd_test

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/internal/cli/clitest"
	"devctl/internal/cli/planview"
	"devctl/internal/cli/session"
	"devctl/internal/engine"
	"devctl/stacks"
	"devctl/test/poll"
)

func TestUp(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Env.UpEvents = clitest.Creation()
	w.Cluster.Changed = true
	w.Cluster.Statuses = []api.Status{clitest.Status()}
	r := w.Run("up", "--yes", "--verbose").Want(t, 0)
	clitest.Golden(t, "up.txt", r.Out)
	clitest.Golden(t, "up.log", r.Err)
	if d := cmp.Diff([]string{"open", "preview", "up", "supervise"}, w.Env.Calls); d != "" {
		t.Error(d)
	}
}

func TestUpPrintsStepsAndWarnings(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Env.UpEvents = append(clitest.Creation(), engine.Event{Kind: engine.KindDiagnostic, Severity: engine.SeverityWarning, Message: "the disk is slow"})
	w.Cluster.Changed = true
	w.Cluster.Statuses = []api.Status{clitest.Status()}
	clitest.Golden(t, "up-steps.log", w.Run("up", "--yes").Want(t, 0).Err)
}

func TestUpWithNothingToChange(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Cluster.Statuses = []api.Status{clitest.Status()}
	r := w.Run("up", "--yes").Want(t, 0)
	if !strings.HasPrefix(r.Out, "No changes: stack local is up, 8 nodes, 3 Redis shards.\n") {
		t.Errorf("stdout:\n%s", r.Out)
	}
}

// TestUpUpdatesOnlyWhatIsToBeUpdated checks that the engine does not run again after a preview without changes.
func TestUpUpdatesOnlyWhatIsToBeUpdated(t *testing.T) {
	t.Parallel()
	same, err := session.DecodeOutputs(clitest.EngineOutputs(clitest.Outputs())) // the program decodes them too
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
		"a resource":     {same, []engine.Event{clitest.Event(engine.KindPlanned, engine.OpUpdate, "local:NodeGroup", "worker")}, []string{"open", "preview", "up", "supervise"}},
		"unknown values": {nil, nil, []string{"open", "preview", "up", "supervise"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := clitest.NewWorld(t)
			w.Env.EarlyOutputs, w.Env.PreviewEvents = c.made, c.preview
			w.Cluster.Statuses = []api.Status{clitest.Status()}
			w.Run("up", "--yes").Want(t, 0)
			if d := cmp.Diff(c.want, w.Env.Calls); d != "" {
				t.Error(d)
			}
		})
	}
}

func TestUpAsksOnATerminal(t *testing.T) {
	t.Parallel()
	plan := []engine.Event{clitest.Event(engine.KindPlanned, engine.OpCreate, "local:Network", "network")}
	for answer, code := range map[string]int{"y": 0, "yes": 0, "n": 130, "": 130, "sure": 130} {
		w := clitest.NewWorld(t).Terminal(answer)
		w.Env.PreviewEvents, w.Env.UpEvents = plan, clitest.Creation()
		w.Cluster.Statuses = []api.Status{clitest.Status()}
		r := w.Run("up").Want(t, code, "+ create network", "Stack local: 1 to create.", "Make these changes to stack local? [y/N]")
		want := []string{"open", "preview", "up", "supervise"}
		if code != 0 {
			want = want[:2]
			r.Want(t, code, "cancelled: nothing was changed")
		}
		if d := cmp.Diff(want, w.Env.Calls); d != "" {
			t.Errorf("answer %q: %s", answer, d)
		}
	}
}

func TestUpDoesNotAskWhenThereIsNothingToChange(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t).Terminal()
	w.Env.PreviewEvents = []engine.Event{clitest.Event(engine.KindPlanned, engine.OpSame, "local:Network", "network")}
	w.Cluster.Statuses = []api.Status{clitest.Status()}
	if r := w.Run("up").Want(t, 0); strings.Contains(r.Err, "[y/N]") || !strings.Contains(r.Out, "No changes") {
		t.Errorf("stdout:\n%s\nstderr:\n%s", r.Out, r.Err)
	}
}

func TestUpChecksEverythingFirst(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		prepare func(*clitest.World)
		code    int
		want    []string
	}{
		"spec": {func(w *clitest.World) {
			w.Write("stacks/Pulumi.local.yaml", strings.Replace(clitest.LocalSpec, "count: 3", "count: 4", 1))
		}, 2, []string{"devctl:nodes.main.count", "nothing was changed"}},
		"neighbour": {func(w *clitest.World) { w.Write("stacks/Pulumi.alpha.yaml", clitest.LocalSpec) }, 2, []string{"must not overlap", "alpha", "nothing was changed"}},
		"stack":     {func(w *clitest.World) { w.Environ["DEVCTL_STACK"] = "locla" }, 2, []string{`stack "locla" does not exist`, "local"}},
		"machine": {func(w *clitest.World) {
			w.Session.Host.Preflight = func(context.Context, *stacks.Spec) []error {
				return []error{errors.New("no Docker engine answers: start it"), errors.New("the network overlaps: choose another")}
			}
		}, 1, []string{"not ready for stack \"local\", nothing was changed:\n  no Docker engine answers: start it\n  the network overlaps: choose another\n", "next: devctl doctor"}},
		"credentials": {func(w *clitest.World) {
			w.Fake.Credentials = func(context.Context, *stacks.Spec) error { return errors.New("there are no credentials; sign in") }
		}, 1, []string{"not ready for stack \"local\", nothing was changed:\n  there are no credentials; sign in\n", "next: devctl doctor"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := clitest.NewWorld(t)
			tc.prepare(w)
			w.Run("up", "--yes").Want(t, tc.code, tc.want...)
			if w.Touched() {
				t.Errorf("touched: %v", w.Env.Calls)
			}
		})
	}
}

func TestUpThatFails(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Env.Present = false
	w.Env.UpEvents = clitest.Creation()[:3]
	w.Env.Fail = &engine.FailedError{Op: "up", Dir: "/runs/1", Failures: []engine.Failure{
		{Type: "devctl:local:NodeGroup", Name: "main", Op: engine.OpCreate, Message: "main-1: unit etcd.service failed\nlast line of its log"},
		{Message: "the program stopped"},
	}}
	w.Run("up", "--yes").Want(t, 1,
		"error: up failed:\n  create main nodes: main-1: unit etcd.service failed\n    last line of its log\n  the program stopped\n",
		"next: devctl up continues where it stopped; devctl doctor checks this machine; the log is in /runs/1\n")
	if len(w.Cluster.Deploys) != 0 {
		t.Error("deployed on a stack that failed")
	}
	failure := w.Env.Fail
	w.Env.Present, w.Env.Fail, w.Cluster.Statuses = true, nil, []api.Status{clitest.Status()}
	w.Env.OnRun = func(context.Context) {
		if w.Env.Calls[len(w.Env.Calls)-1] == "up" { // not the preview
			w.Env.Fail = failure
		}
	}
	w.Env.PreviewEvents = []engine.Event{clitest.Planned(engine.OpReplace, "do:Droplet", "main-2", engine.PropertyChange{Path: "userData", Replaces: true})}
	w.Run("up", "--yes", "--allow-replace", "main-2").Want(t, 1, "next: devctl up --allow-replace main-2 continues where it stopped; ")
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
		"main nodes begin": {false, clitest.Creation()[:3], true},
		"only the network": {false, clitest.Creation()[:2], false},
		"it is not new":    {true, clitest.Creation()[:3], false},
	} {
		w := clitest.NewWorld(t)
		w.Env.Present, w.Env.EarlyOutputs, w.Env.UpEvents = tc.exists, clitest.Outputs(), tc.events
		w.Env.Fail = errors.New("the machines do not come up")
		handed := make(chan struct{})
		w.Cluster.OnDeploy = sync.OnceFunc(func() { close(handed) })
		w.Env.OnRun = func(context.Context) {
			if tc.early {
				select {
				case <-handed:
				case <-time.After(poll.Limit):
				}
			}
		}
		w.Run("up", "--yes").Want(t, 1)
		if early := len(w.Cluster.Deploys) > 0; early != tc.early {
			t.Errorf("%s: handed over: %v", name, early)
		}
	}
}

func TestUpOfAStackThatSomebodyElseChanges(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Env.Fail = &engine.LockedError{Stack: "local", PID: 42, User: "alice", Host: "here", Since: clitest.Time, Lock: "/lock"}
	w.Run("up", "--yes").Want(t, 1, `stack "local" is being changed by process 42 of alice on here`)
}

func TestPreview(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Env.PreviewEvents = []engine.Event{
		clitest.Event(engine.KindPlanned, engine.OpSame, "local:Network", "network"),
		clitest.Event(engine.KindPlanned, engine.OpCreate, "local:NodeGroup", "data"),
	}
	r := w.Run("preview").Want(t, 0)
	clitest.Golden(t, "preview.txt", r.Out)
	w.Run("preview", "--detailed-exitcode").Want(t, 2)
	var plan planview.Plan
	if err := json.Unmarshal([]byte(w.Run("preview", "-o", "json").Want(t, 0).Out), &plan); err != nil || len(plan.Changes) != 1 || plan.Summary["create"] != 1 {
		t.Errorf("plan %+v, %v", plan, err)
	}
	w.Env.PreviewEvents = w.Env.PreviewEvents[:1]
	w.Run("preview", "--detailed-exitcode").Want(t, 0)
	w.Cluster.Deaf = os.ErrDeadlineExceeded
	w.Run("preview", "--detailed-exitcode").Want(t, 1, "the controllers do not respond")
	for _, call := range w.Env.Calls {
		if call != "open" && call != "preview" {
			t.Errorf("preview called %s", call)
		}
	}
}

func TestRefresh(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Run("refresh", "--yes").Want(t, 0, "No changes: the state of stack local is up to date.")
	w.Env.RefreshEvents = []engine.Event{
		clitest.Event(engine.KindFinished, engine.OpSame, "local:Network", "network"),
		clitest.Event(engine.KindFinished, engine.OpUpdate, "local:NodeGroup", "data"),
	}
	w.Run("refresh", "--yes").Want(t, 0, "data nodes: changed", "devctl up repairs it.")
	w.Env.Present = false
	w.Run("refresh", "--yes").Want(t, 1, `stack "local" is not up`, "next: devctl up")
}

func TestDestroy(t *testing.T) {
	t.Parallel()
	for typed, code := range map[string]int{"local": 0, "loca": 130, "y": 130, "": 130} {
		w := clitest.NewWorld(t).Terminal(typed)
		w.Cluster.Statuses = []api.Status{clitest.Status()}
		r := w.Run("destroy").Want(t, code, "This removes stack local and all its data: 8 nodes on local.\nType the stack's name to continue: ")
		if code != 0 {
			r.Want(t, code, "nothing was changed")
			if w.Touched() {
				t.Errorf("typed %q: touched %v", typed, w.Env.Calls)
			}
			continue
		}
		r.Want(t, 0, "Removed stack local completely.")
		if d := cmp.Diff([]string{"open", "destroy", "remove"}, w.Env.Calls); d != "" {
			t.Error(d)
		}
	}
}

// TestDestroyRemovesWhatNoStateKnows checks that destroy removes the resources of a killed run even without a spec.
func TestDestroyRemovesWhatNoStateKnows(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Env.Present, w.Env.Leftover = false, []string{"container devctl-local-data-1", "volume " + strings.Repeat("0a", 32), "network devctl-local"}
	w.Write("stacks/Pulumi.local.yaml", "no: spec\n")
	w.Run("destroy", "--yes").Want(t, 1, "its state is missing")
	w.Run("destroy", "--yes", "--no-backup").Want(t, 0, "using the Docker resources of stack local",
		"Removing resources of stack local that are not in its state: container devctl-local-data-1, network devctl-local, unnamed volumes (1).", "Removed stack local completely.")
	if d := cmp.Diff([]string{"open", "sweep"}, w.Env.Calls); d != "" {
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
		w := clitest.NewWorld(t)
		w.Env.Fail = &engine.FailedError{Op: "destroy", Dir: "/runs/1", Failures: []engine.Failure{{Type: "digitalocean:index/vpc:Vpc", Name: "network", Op: engine.OpDelete, Message: message}}}
		w.Run("destroy", "--yes", "--no-backup").Want(t, 1, "delete VPC network: "+message, "next: "+want, "; then devctl destroy continues where it stopped; ")
	}
}

func TestDestroyWithoutDocker(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Session.Host.Leftovers = func(context.Context, string) ([]string, error) { return nil, errors.New("no Docker engine answers") }
	w.Run("destroy", "--yes").Want(t, 1, "error: nothing was changed: no Docker engine answers", "next: devctl doctor")
	if w.Touched() {
		t.Error("something was touched")
	}
}

func TestMessagesDuringProgressDoNotTearIt(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Env.OnRun = func(context.Context) { w.Session.Say("The passphrase is in a file.") }
	w.Run("preview").Want(t, 0, "12:00:00 The passphrase is in a file.\n")
}

func TestDestroyOfNothing(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Env.Present, w.Env.Outputs = false, nil
	w.Run("destroy", "--yes", "--purge-cache").Want(t, 0, "Nothing to destroy: stack local is not up", "Removed cached images and volumes")
	if d := cmp.Diff([]string{"open", "purge"}, w.Env.Calls); d != "" {
		t.Error(d)
	}
}

func TestDestroyWithoutAUsableSpec(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Write("stacks/Pulumi.local.yaml", "no: spec\n")
	w.Run("destroy", "--yes", "--no-backup").Want(t, 0, "warning: ", "using the state of stack local", "Removed stack local")
	w.Env.Present, w.Env.Calls = false, nil
	w.Run("destroy", "--yes").Want(t, 2)
	if w.Touched() {
		t.Errorf("touched: %v", w.Env.Calls)
	}
}

func TestQuietLeavesDataOnly(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Env.UpEvents = clitest.Creation()
	w.Cluster.Statuses = []api.Status{clitest.Status()}
	r := w.Run("up", "--yes", "-q").Want(t, 0)
	if r.Err != "" || r.Out == "" {
		t.Errorf("stdout:\n%s\nstderr:\n%s", r.Out, r.Err)
	}
}
