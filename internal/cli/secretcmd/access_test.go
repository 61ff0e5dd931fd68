package secretcmd_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/cli/clitest"
	"devctl/internal/cli/cmdutil"
)

func TestAccess(t *testing.T) {
	t.Parallel()
	admin := clitest.NewWorld(t)
	file := filepath.Join(t.TempDir(), "alice.json")
	admin.Run("access", "grant", "alice", "--for", "1h", "--file", file).Want(t, 0, "alice has the role viewer on stack local until ", "devctl --access "+file+" status")
	if info, err := os.Stat(file); err != nil || info.Mode() != 0o600 {
		t.Fatalf("the file has mode %v: %v", info.Mode(), err)
	}
	admin.Run("access", "grant", "alice", "--file", file).Want(t, 1, "file exists", "--file")
	if r := admin.Run("access", "list").Want(t, 0); !strings.Contains(r.Out, "alice  viewer") {
		t.Errorf("the list is\n%s", r.Out)
	}
	admin.Cluster.Refuse = &api.Error{Message: "there is no role boss"}
	other := filepath.Join(t.TempDir(), "bob.json")
	admin.Run("access", "grant", "bob", "--role", "boss", "--file", other).Want(t, 1, "there is no role boss")
	if _, err := os.Stat(other); err == nil {
		t.Error("a refused grant leaves a file")
	}

	alice := clitest.NewWorld(t) // she has neither a project nor a state
	if err := errors.Join(os.RemoveAll(alice.Dir), os.Mkdir(alice.Dir, 0o700)); err != nil {
		t.Fatal(err)
	}
	alice.Cluster.Statuses = []api.Status{clitest.Status()}
	alice.Cluster.Journal = map[string]string{"data-1": "line\n", "data-2": "line\n"}
	if r := alice.Run("--access", file, "status").Want(t, 0); !strings.Contains(r.Out, "Stack local: healthy") {
		t.Errorf("the status is\n%s", r.Out)
	}
	if r := alice.Run("--access", file, "logs", "redis-1", "-n", "5").Want(t, 0); r.Out != "data-1   | line\ndata-2   | line\n" {
		t.Errorf("the logs are\n%s", r.Out)
	}
	if got := alice.Cluster.Read[0]; got.Lines != 5 || len(got.Units) != 1 || got.Units[0] != "redis-1.service" {
		t.Errorf("the request for logs is %+v", got)
	}
	alice.Cluster.Failures = []error{&api.Error{Message: "the access was revoked"}}
	if r := alice.Run("--access", file, "status").Want(t, 1, "the access was revoked"); strings.Contains(r.Err, "next: ") {
		t.Errorf("it suggests what alice may not do:\n%s", r.Err)
	}
	alice.Run("--access", file, "destroy", "--yes").Want(t, cmdutil.ExitUsage, "--access does not work with this command")
	alice.Run("--access", file, "run", "web", "--", "sh").Want(t, 1, `stack "local" runs no services`) // it asked the controllers
	alice.Run("--access", filepath.Join(t.TempDir(), "none"), "status").Want(t, 1, "read the file of --access")
	alice.Fake.Now = func() time.Time { return clitest.Time.Add(time.Hour) }
	alice.Run("--access", file, "status").Want(t, 1, "the access of alice to stack local ended at ", "ask an admin")

	admin.Cluster.Refuse = nil
	admin.Run("access", "revoke", "alice").Want(t, 0, "alice no longer has access to stack local.")
	admin.Run("access", "revoke", "data-1", "--renew").Want(t, 0, "All certificates that data-1 had are no longer valid.")
	if got := strings.Join(admin.Cluster.Revoked, ", "); got != "alice false, data-1 true" {
		t.Errorf("revoked are %s", got)
	}
}
