package deploycmd_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/cli/clitest"
	"devctl/internal/cli/session"
	"devctl/stacks"
)

// withHistory is a cluster that has releases.
type withHistory struct {
	session.Cluster
	history api.History
}

func (c withHistory) Releases(context.Context) (api.History, error) { return c.history, nil }

func TestHistoryNamesSources(t *testing.T) {
	t.Parallel()
	v1, v2 := api.ServiceVersions{"web": "1"}, api.ServiceVersions{"web": "2"}
	commit := api.Commit{Hash: strings.Repeat("1a", 20), Dirty: true}
	history := api.History{Services: v1, Stopped: []string{"web"}, Releases: []api.Release{
		{Number: 1, Services: v1},
		{Number: 2, Services: v2, Time: clitest.Time.Add(-time.Hour), User: "ci", Commit: commit},
		{Number: 3, Services: v1, Time: clitest.Time, User: "admin", Caller: "alice on laptop", RollbackTo: 1},
	}}
	w := clitest.NewWorld(t)
	dial := w.Fake.Dial
	w.Fake.Dial = func(out *stacks.Outputs) (session.Cluster, error) {
		c, err := dial(out)
		return withHistory{c, history}, err
	}

	const want = "RELEASE AGE BY COMMIT CHANGES " +
		"1 unknown - - adds web " +
		"2 1h0m ci 1a1a1a1a-dirty changes web " +
		"3 (current) 0s admin (alice on laptop) - rollback to 1: changes web"
	if out := w.Run("history").Want(t, 0).Out; strings.Join(strings.Fields(out), " ") != want {
		t.Errorf("the history is:\n%s\nwant: %s", out, want)
	}
	if said := w.Run("rollback", "--yes").Err; !strings.Contains(said, "Service web stays stopped until you run devctl service start web.") {
		t.Errorf("a rollback says:\n%s", said)
	}
}
