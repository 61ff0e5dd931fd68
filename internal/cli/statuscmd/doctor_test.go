package statuscmd_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/cli/clitest"
	"devctl/internal/cli/session"
	"devctl/internal/clouds/localcloud"
	"devctl/internal/engine"
	"devctl/internal/ops/host"
)

func TestDoctor(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	findings := []host.Finding{host.OK("all there"), host.Warn("5.0 GiB free", "free some space"), host.Fail("no Docker engine answers", "systemctl start docker")}
	w.Fake.Checks = func() []host.Check {
		var all []host.Check
		for i, name := range []string{"binaries", "disk", "docker"} {
			all = append(all, host.Check{Name: name, Run: func(context.Context) host.Finding { return findings[i] }})
		}
		return all
	}
	clitest.Golden(t, "doctor.txt", w.Run("doctor").Want(t, 1).Out)
	var got []host.Finding
	if err := json.Unmarshal([]byte(w.Run("doctor", "-o", "json").Want(t, 1).Out), &got); err != nil || len(got) != 3 || got[2].Check != "docker" {
		t.Errorf("findings %+v, %v", got, err)
	}
	findings[2] = host.OK("Docker answers")
	w.Run("doctor").Want(t, 0)
}

// TestChecksOfACloud checks that doctor checks the credentials for a cloud stack, and not the requirements for local
// nodes.
func TestChecksOfACloud(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t).OnDigitalOcean()
	w.Session.Global = session.GlobalOptions{Stack: "prod", Dir: w.Dir}
	found := map[string]host.Finding{}
	for _, c := range w.Session.Doctor().Checks() {
		if c.Name == "spec" || c.Name == "credentials" || c.Name == "memory" {
			found[c.Name] = c.Run(t.Context())
		}
	}
	c := found["credentials"]
	if len(found) != 2 || c.Verdict != host.VerdictFail || !strings.HasPrefix(c.Detail, "4 secrets are missing; ") || strings.Contains(c.Detail, "\n") {
		t.Errorf("found %+v", found)
	}
}

func TestSupervision(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Cluster.Statuses = []api.Status{clitest.Status()}
	w.Session.Global = session.GlobalOptions{Stack: "local", Dir: w.Dir}
	off := fmt.Errorf("%w: Docker is elsewhere", localcloud.ErrNoSocket)
	unknown := errors.New("create the supervisor: no space left")
	for _, tc := range []struct {
		err    error
		exists bool
		want   host.Finding
		code   int
		said   string // by `up`
	}{
		{nil, true, host.OK("lost nodes of stack local are replaced"), 0, ""},
		{off, true, host.Warn("self-healing of machines is off: Docker is elsewhere", "to replace lost machines automatically, set DOCKER_HOST to the unix socket of a Docker engine on this machine"),
			0, "warning: self-healing of machines is off: Docker is elsewhere.\n"},
		{unknown, true, host.Warn("create the supervisor: no space left: lost nodes are not replaced", w.Session.Command("up")+" starts it"),
			1, "error: start the supervisor and the backup store of stack \"local\": create the supervisor: no space left\nnext: devctl up tries again\n"},
		{unknown, false, host.OK("stack local is not up"), 1, ""},
	} {
		w.Env.Present, w.Env.Unsupervised = tc.exists, tc.err
		w.Session.Host.Supervised = func(context.Context, string) error { return tc.err }
		if got := w.Check("self-healing"); got != tc.want {
			t.Errorf("%v: doctor finds %+v, want %+v", tc.err, got, tc.want)
		}
		w.Err.B.Reset()
		w.Run("up", "--yes").Want(t, tc.code, tc.said)
	}
}

func TestLeftoversAreCounted(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Write("stacks/Pulumi.alpha.yaml", clitest.LocalSpec)
	w.Env.Leftover = []string{"container devctl-alpha-data-1", "network devctl-alpha", "container devctl-alpha-data-2"}
	w.Session.Global = session.GlobalOptions{Stack: "local", Dir: w.Dir}
	found := w.Check("leftovers")
	if want := host.Warn("stack alpha has 2 containers, 1 network, but no state", "`devctl destroy -s alpha --no-backup` removes them, unless another user or DEVCTL_HOME owns them"); found != want {
		t.Errorf("got %+v", found)
	}
	w.Fake.List = func(context.Context) ([]engine.StackInfo, error) { return nil, errors.New("no engine") }
	if found := w.Check("leftovers"); found.Verdict != host.VerdictWarn || strings.Contains(found.Fix, "destroy") {
		t.Errorf("without the state: got %+v", found)
	}
}

func TestDataFolderThatIsNone(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Write("home", "a file")
	w.Environ["DEVCTL_HOME"] = filepath.Join(w.Dir, "home")
	w.Fake.Read = func(ctx context.Context, stack string) (map[string]engine.Output, error) {
		_, err := w.Session.Engine(ctx, engine.Options{Stack: stack})
		return nil, err
	}
	w.Run("status").Want(t, 1, "error: use the data folder: DIR/home is not a folder\nnext: remove it, or set DEVCTL_HOME to another folder")
}
