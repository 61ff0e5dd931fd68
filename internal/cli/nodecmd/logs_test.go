package nodecmd_test

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/internal/base/journald"
	"devctl/internal/cli/clitest"
	"devctl/internal/clouds/driver/process"
)

func TestLogsOfANode(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	nodes := &clitest.FakeNodes{Out: map[string]string{"data-1": "line\n"}}
	w.Local.Exec = nodes.Exec
	r := w.Run("logs", "data-1", "redis-1", "crond.timer", "-n", "5", "-f").Want(t, 0)
	if r.Out != "line\n" {
		t.Errorf("stdout %q", r.Out)
	}
	want := "--follow sh journalctl --no-pager --quiet --output=short-iso --lines=5 " +
		"--unit=redis-1.service --unit=crond.timer " + strings.Join(journald.Options, " ")
	if len(nodes.Calls) != 1 || !strings.HasPrefix(nodes.Calls[0], "local/data-1: ") || !strings.HasSuffix(nodes.Calls[0], want) {
		t.Errorf("the nodes ran %q", nodes.Calls)
	}
}

func TestLogsJoinsLongLines(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	start := strings.Repeat("x", 8192)
	const entry = `{"__REALTIME_TIMESTAMP":"1","_HOSTNAME":"data-1","SYSLOG_IDENTIFIER":"redis",`
	parts := entry + `"CONTAINER_PARTIAL_MESSAGE":"true","MESSAGE":"` + start + "\"}\n" + entry + `"MESSAGE":"end"}` + "\n"
	w.Local.Exec = (&clitest.FakeNodes{Out: map[string]string{"data-1": parts}}).Exec
	want := "data-1   | 1970-01-01T00:00:00+0000 data-1 redis: " + start + "end\n"
	if got := w.Run("logs", "redis-1").Want(t, 0).Out; got != want {
		t.Errorf("got %q", strings.ReplaceAll(got, start, "x…"))
	}
}

func TestLogsOfAUnitOnAllNodes(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	nodes := &clitest.FakeNodes{
		Out: map[string]string{"data-1": "one\ntwo\n", "data-3": "no line end"},
		Err: map[string]error{"main-2": errors.New("node is not running")},
	}
	w.Local.Exec = nodes.Exec
	r := w.Run("logs", "redis-1").Want(t, 0, "warning: read the journal of main-2: node is not running")
	lines := strings.Split(strings.TrimRight(r.Out, "\n"), "\n")
	slices.Sort(lines)
	if d := cmp.Diff([]string{"data-1   | one", "data-1   | two", "data-3   | no line end"}, lines); d != "" {
		t.Error(d)
	}
	if len(nodes.Calls) != 8 {
		t.Errorf("%d nodes were asked", len(nodes.Calls))
	}

	nodes.Out, nodes.Err = nil, nil
	w.Run("logs", "redis-1").Want(t, 1, `no node of stack "local" has a log of redis-1`, "next: devctl status")
}

func TestLogsComeInTheOrderOfNodes(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	later := make(chan struct{})
	w.Local.Exec = func(_ context.Context, _, node string, o process.Options) (int, error) {
		switch node {
		case "data-1":
			<-later
		case "data-2":
			defer close(later)
		default:
			return 0, nil
		}
		_, _ = io.WriteString(o.Stdout, "line\n")
		return 0, nil
	}
	if r := w.Run("logs", "redis-1").Want(t, 0); r.Out != "data-1   | line\ndata-2   | line\n" {
		t.Errorf("stdout:\n%s", r.Out)
	}
}

func TestLogsComeInTheOrderOfTime(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Local.Exec = (&clitest.FakeNodes{Out: map[string]string{
		"data-1": "2026-01-01T08:00:01+0000 b\n2026-01-01T08:00:03+0000 d\n",
		"data-2": "2026-01-01T08:00:00+0000 a\n2026-01-01T08:00:02+0000 c\n    continued\n",
	}}).Exec

	got := w.Run("logs", "redis-1", "--since", "2026-01-01T08:00:00Z").Want(t, 0).Out

	const want = `data-2   | 2026-01-01T08:00:00+0000 a
data-1   | 2026-01-01T08:00:01+0000 b
data-2   | 2026-01-01T08:00:02+0000 c
data-2   |     continued
data-1   | 2026-01-01T08:00:03+0000 d
`
	if got != want {
		t.Errorf("stdout:\n%s", got)
	}
}

func TestLogsOfNothing(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Local.Exec = (&clitest.FakeNodes{}).Exec
	w.Run("logs", "data-1", "redsi-1").Want(t, 1, `error: data-1 has no log of redsi-1; did you mean "redis-1"?`, "next: devctl exec data-1 -- systemctl list-units shows its units")
	w.Run("logs", "data-1", "haproxy").Want(t, 1, "error: data-1 has no log of haproxy\n")
	w.Run("logs", "data-1", "crond", "-n", "0").Want(t, 0)
}

func TestLastLinesSinceATime(t *testing.T) {
	t.Parallel()
	for _, zone := range []string{"+0000", "+00:00"} {
		older := "2026-01-01T07:59:59" + zone + " old\n    continued\n"
		newer := "2026-01-01T08:00:00" + zone + " new\n    continued\n"
		w := clitest.NewWorld(t)
		nodes := &clitest.FakeNodes{Out: map[string]string{"data-1": older + newer}}
		w.Local.Exec = nodes.Exec
		r := w.Run("logs", "data-1", "--since", "2026-01-01T08:00:00Z", "-n", "2").Want(t, 0)
		options := "--lines=2 " + strings.Join(journald.Options, " ")
		if r.Out != newer || !strings.HasSuffix(nodes.Calls[0], options) {
			t.Errorf("the node ran %q, and stdout is:\n%s", nodes.Calls, r.Out)
		}
	}
}

func TestLogsOfATaskThatHasNotRun(t *testing.T) {
	t.Parallel()
	w, _ := clitest.WithServices(t)
	w.Write("stacks/team.yaml", `services: {nightly: {image: a, x-devctl: {schedule: "0 3 * * *"}}}`)
	w.Local.Exec = (&clitest.FakeNodes{}).Exec
	w.Run("logs", "nightly").Want(t, 0, "have no output of nightly", "devctl run nightly")
}
