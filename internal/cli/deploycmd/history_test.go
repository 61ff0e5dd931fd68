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
	v1, v2 := api.ServiceVersions{"jobs": "1", "web": "1"}, api.ServiceVersions{"jobs": "2", "web": "2"}
	commit := api.Commit{Hash: strings.Repeat("1a", 20), Dirty: true, Subject: "Mend the cart"}
	changes := []api.ServiceChange{{Service: "jobs", Variables: []string{"MODE"}}, {Service: "web", Variables: []string{"KEY", "MODE"}}}
	history := api.History{Services: v1, Stopped: []string{"web"}, Releases: []api.Release{
		{Number: 1, Services: v1},
		{Number: 2, Services: v2, Time: clitest.Time.Add(-time.Hour), User: "ci", Commit: commit, Changes: changes, RollbackChanges: changes},
		{Number: 3, Services: v1, Time: clitest.Time, User: "admin", Caller: "alice on laptop", RollbackTo: 1},
	}}
	w := clitest.NewWorld(t)
	dial := w.Fake.Dial
	w.Fake.Dial = func(out *stacks.Outputs) (session.Cluster, error) {
		c, err := dial(out)
		return withHistory{c, history}, err
	}

	const want = "RELEASE AGE BY COMMIT CHANGES " +
		"1 unknown - - adds jobs, web " +
		"2 1h0m ci 1a1a1a1a-dirty Mend the cart changes jobs, web (KEY, MODE) " +
		"3 (current) 0s admin (alice on laptop) - rollback to 1: changes jobs, web"
	if out := w.Run("history").Want(t, 0).Out; strings.Join(strings.Fields(out), " ") != want {
		t.Errorf("the history is:\n%s\nwant: %s", out, want)
	}

	said := w.Run("rollback", "--yes").Err
	for _, want := range []string{
		"The rollback changes jobs, web.\nIt returns to commit 1a1a1a1a-dirty Mend the cart.\nThat release had other values for KEY, MODE.\n",
		"Service web stays stopped until you run devctl service start web.",
	} {
		if !strings.Contains(said, want) {
			t.Errorf("a rollback does not say %q:\n%s", want, said)
		}
	}
}
