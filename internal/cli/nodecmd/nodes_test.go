package nodecmd_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/internal/cli/clitest"
	"devctl/internal/clouds/driver/process"
	"devctl/internal/ops/remote"
)

func TestExecPassesStreamsAndExitCodeThrough(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	nodes := &clitest.FakeNodes{Code: 3, Out: map[string]string{"data-1": "hello\n"}}
	w.Local.Exec = nodes.Exec
	w.Session.Streams.In = strings.NewReader("input\n")
	for _, args := range []string{"exec data-1 -- ls -l --all", "exec data-1 ls -l --all"} {
		nodes.Calls = nil
		r := w.Run(strings.Fields(args)...).Want(t, 3)
		if !strings.HasSuffix(r.Out, "hello\n") || r.Err != "" {
			t.Errorf("%s: stdout %q, stderr %q", args, r.Out, r.Err)
		}
		if d := cmp.Diff([]string{"local/data-1: ls -l --all"}, nodes.Calls); d != "" {
			t.Error(d)
		}
	}
	nodes.Err = map[string]error{"data-1": errors.New("node is not running")}
	w.Run("exec", "data-1", "ls").Want(t, 1, `error: run "ls" on data-1: node is not running`, "next: devctl status")
}

func TestSSHTakesTheTerminalAndGivesItBack(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t).Terminal()
	taken, given := 0, 0
	w.Session.Streams.Raw = func() (<-chan process.Size, func(), error) {
		taken++
		return nil, func() { given++ }, nil
	}
	nodes := &clitest.FakeNodes{}
	w.Local.Exec = func(ctx context.Context, stack, node string, o process.Options) (int, error) {
		if !o.TTY {
			t.Error("no terminal on the node")
		}
		return nodes.Exec(ctx, stack, node, o)
	}
	w.Run("ssh", "main-2").Want(t, 0)
	if taken != 1 || given != 1 {
		t.Errorf("terminal taken %d times, given back %d times", taken, given)
	}
	if d := cmp.Diff([]string{"local/main-2: /bin/bash --login"}, nodes.Calls); d != "" {
		t.Error(d)
	}
}

// TestCommandsOnCloudMachines checks that commands reach the machines over SSH, and through a main node if they have no public address.
func TestCommandsOnCloudMachines(t *testing.T) {
	t.Parallel()
	aws, err := os.ReadFile("../../../stacks/Pulumi.aws.yaml")
	if err != nil {
		t.Fatal(err)
	}
	w := clitest.NewWorld(t)
	w.Write("stacks/Pulumi.local.yaml", string(aws))
	out := clitest.Outputs()
	out.Controllers = []string{"203.0.113.1:9443", "203.0.113.2:9443", "203.0.113.3:9443"}
	w.Env.Outputs, w.Cluster.Journal = clitest.EngineOutputs(out), map[string]string{"main-2": "line\n"}
	st := clitest.Status()
	st.Nodes, st.Missing = st.Nodes[1:], st.Nodes[:1]
	w.Cluster.Statuses = []api.Status{st}
	var calls []string
	w.Fake.SSH = func(_ context.Context, s remote.Session, argv []string) (int, error) {
		calls = append(calls, fmt.Sprintf("%s via %q: %q", s.Address, s.Via.Address, argv))
		return len(calls), nil
	}
	w.Run("exec", "main-2", "--", "ls", "-l").Want(t, 1)
	w.Run("exec", "worker-1", "true").Want(t, 2)
	w.Run("ssh", "data-3").Want(t, 3)
	w.Run("ssh", "main-1").Want(t, 4)
	want := []string{
		`203.0.113.2 via "": ["ls" "-l"]`, `198.18.0.21 via "203.0.113.2": ["true"]`, `198.18.0.103 via "203.0.113.2": ["/bin/bash" "--login"]`,
		`203.0.113.1 via "": ["/bin/bash" "--login"]`,
	}
	if d := cmp.Diff(want, calls); d != "" {
		t.Error(d)
	}
	w.Run("ssh", "main-9").Want(t, 2, `stack "local" has no node "main-9"`, "next: devctl status")
	w.Fake.SSH = func(context.Context, remote.Session, []string) (int, error) { return 0, remote.ErrSSH }
	w.Run("ssh", "main-2").Want(t, 1, `error: run "/bin/bash" on main-2: ssh failed`, "devctl:sshKeys")
	if r := w.Run("logs", "main-2").Want(t, 0); r.Out != "line\n" { // the controllers send them
		t.Errorf("the logs are %q", r.Out)
	}
}
