package statuscmd_test

import (
	"context"
	"encoding/json"
	"net"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/cli/clitest"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/engine"
	"devctl/internal/ops/host"
)

// brokenStack has an endpoint that ends each connection of a Redis server, after it has called connected. test/e2e verifies a real stack.
func brokenStack(t *testing.T, connected func()) *clitest.World {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			connected()
			_ = conn.Close()
		}
	}()
	w := clitest.NewWorld(t)
	w.Env.Outputs["redis"] = engine.Output{Value: map[string]any{"address": "127.0.0.1"}}
	w.Cluster.ServerPort = l.Addr().(*net.TCPAddr).Port
	w.Cluster.Statuses = []api.Status{{Backups: api.BackupStatus{SnapshotProblem: "AccessDenied"}}}
	w.Cluster.Statuses[0].Add(api.CodeNodeMissing.Of("data-1", "data-1 is missing"))
	w.Cluster.Servers = []api.RedisServerStatus{{RedisServer: api.RedisServer{Name: "cache", Port: w.Cluster.ServerPort}}}
	t.Cleanup(func() {
		if left := w.Cluster.Servers; len(left) != 1 || left[0].Name != "cache" {
			t.Errorf("the stack has the servers %+v", left)
		}
	})
	return w
}

func TestVerifyReportsAllFailures(t *testing.T) {
	t.Parallel()
	out := brokenStack(t, func() {}).Run("verify", "--timeout=1s", "-o", "json").Want(t, cmdutil.ExitFailed).Out
	var findings []host.Finding
	if err := json.Unmarshal([]byte(out), &findings); err != nil {
		t.Fatal(err, out)
	}
	want := map[string]string{
		"health": "data-1 is missing", "server": "does not answer",
		"databases": "write to Redis server cache", "snapshot": "no quorum", "backups": "AccessDenied",
	}
	for _, f := range findings {
		cause, fails := want[f.Check]
		if (f.Verdict == host.VerdictFail) != fails || (f.Fix != "") != fails || !strings.Contains(f.Detail, cause) {
			t.Errorf("%+v, want the failure %q", f, cause)
		}
		delete(want, f.Check)
	}
	if len(want) > 0 {
		t.Errorf("the report lacks %v", want)
	}
}

func TestVerifyCleansUpAfterAnInterrupt(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	brokenStack(t, cancel).RunContext(ctx, "verify").Want(t, cmdutil.ExitCancelled)
}
