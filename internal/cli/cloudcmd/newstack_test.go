package cloudcmd_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"devctl/api"
	"devctl/internal/cli/clitest"
	"devctl/internal/engine"
	"devctl/internal/ops/updates"
	"devctl/stacks"
)

// beforeFirstUp returns a world whose stack on AWS gets its outputs from the next update.
func beforeFirstUp(t *testing.T, more string) *clitest.World {
	w, _ := newWorld(t, stacks.ProviderAWS, "")
	writeOwnSpec(w, more)
	w.Cluster.Statuses = []api.Status{clitest.Status()}
	w.Env.Outputs, w.Env.UpEvents = nil, clitest.Creation()
	w.Env.OnRun = func(context.Context) {
		if slices.Contains(w.Env.Calls, "up") {
			w.Env.Outputs = clitest.EngineOutputs(clitest.Outputs())
		}
	}
	return w
}

const inDirectory = "  devctl:state: {backend: 'file:///srv/states'}\n"

func TestANewStackNeedsAPlaceForItsState(t *testing.T) {
	w := beforeFirstUp(t, "")
	line := fmt.Sprintf(`devctl:state: {backend: "s3://%s-state?region=eu-central-1"}`, w.Spec("prod").AWS.Bucket)
	w.Run("up", "--yes").Want(t, 2, line, "file://")
	if w.Touched() {
		t.Errorf("up has started: %v", w.Env.Calls)
	}

	for _, choice := range []string{"  " + line + "\n", inDirectory} {
		beforeFirstUp(t, choice).Run("up", "--yes").Want(t, 0)
	}

	begun := beforeFirstUp(t, "")
	begun.State.Present, begun.State.KnownResources = true, make([]engine.Resource, 1)
	begun.Run("up", "--yes").Want(t, 0)
}

func TestTheFirstUpdateTakesTheNewestCoreOS(t *testing.T) {
	const old, newest = "44.20260802.3.1", "44.20261115.3.0"
	for name, c := range map[string]struct {
		prepare    func(*clitest.World)
		code       int
		says, want string
	}{
		"a new stack": {says: "Commit that file", want: newest, prepare: func(*clitest.World) {}},
		"an unchecked major release": {says: "only checked against 45", want: "45.20261201.3.2", prepare: func(w *clitest.World) {
			w.Session.Newest = clitest.Releases{Fedora: updates.CoreOS{"aws": {"": "46.20270504.3.0"}}}
		}},
		"in CI": {code: 1, says: "outdated --update", want: old,
			prepare: func(w *clitest.World) { w.Environ["CI"] = "true" }},
		"without Fedora": {code: 1, says: "111 days old, and devctl cannot find a newer one", want: old,
			prepare: func(w *clitest.World) { w.Session.Newest = clitest.Releases{Err: errors.New("no network")} }},
		"on purpose": {want: old, prepare: func(w *clitest.World) {
			w.Session.Newest = clitest.Releases{Err: errors.New("no network")}
			w.Environ["DEVCTL_ALLOW_OLD_COREOS"] = "true"
		}},
		"a running stack": {want: old,
			prepare: func(w *clitest.World) { w.Env.Outputs = clitest.EngineOutputs(clitest.Outputs()) }},
		"an interrupted update": {want: old,
			prepare: func(w *clitest.World) { w.State.Present, w.State.KnownResources = true, make([]engine.Resource, 1) }},
	} {
		t.Run(name, func(t *testing.T) {
			w := beforeFirstUp(t, inDirectory)
			w.Session.Newest = clitest.Releases{Fedora: updates.CoreOS{"aws": {"": newest}}}
			c.prepare(w)

			w.Run("up", "--yes").Want(t, c.code, c.says)
			if got := w.Spec("prod").AWS.CoreOS.Release; got != c.want {
				t.Errorf("the spec has release %s, want %s", got, c.want)
			}
		})
	}
}
