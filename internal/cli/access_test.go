package cli

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"devctl/api"
)

func TestAccess(t *testing.T) {
	t.Parallel()
	admin := newWorld(t)
	file := filepath.Join(t.TempDir(), "alice.json")
	admin.run("access", "grant", "alice", "--for", "1h", "--file", file).want(t, 0, "alice has the role viewer on stack local until ", "devctl --access "+file+" status")
	if info, err := os.Stat(file); err != nil || info.Mode() != 0o600 {
		t.Fatalf("the file has mode %v: %v", info.Mode(), err)
	}
	admin.run("access", "grant", "alice", "--file", file).want(t, 1, "file exists", "--file")
	if r := admin.run("access", "list").want(t, 0); !strings.Contains(r.out, "alice  viewer") {
		t.Errorf("the list is\n%s", r.out)
	}
	admin.cluster.refuse = &api.Error{Message: "there is no role boss"}
	other := filepath.Join(t.TempDir(), "bob.json")
	admin.run("access", "grant", "bob", "--role", "boss", "--file", other).want(t, 1, "there is no role boss")
	if _, err := os.Stat(other); err == nil {
		t.Error("a refused grant leaves a file")
	}

	alice := newWorld(t) // she has neither a project nor a state
	if err := errors.Join(os.RemoveAll(alice.dir), os.Mkdir(alice.dir, 0o700)); err != nil {
		t.Fatal(err)
	}
	alice.cluster.statuses = []api.Status{testStatus()}
	alice.cluster.journal = map[string]string{"data-1": "line\n", "data-2": "line\n"}
	if r := alice.run("--access", file, "status").want(t, 0); !strings.Contains(r.out, "Stack local: healthy") {
		t.Errorf("the status is\n%s", r.out)
	}
	if r := alice.run("--access", file, "logs", "redis-1", "-n", "5").want(t, 0); r.out != "data-1   | line\ndata-2   | line\n" {
		t.Errorf("the logs are\n%s", r.out)
	}
	if got := alice.cluster.read[0]; got.Lines != 5 || len(got.Units) != 1 || got.Units[0] != "redis-1.service" {
		t.Errorf("the request for logs is %+v", got)
	}
	alice.cluster.failures = []error{&api.Error{Message: "the access was revoked"}}
	if r := alice.run("--access", file, "status").want(t, 1, "the access was revoked"); strings.Contains(r.err, "next: ") {
		t.Errorf("it suggests what alice may not do:\n%s", r.err)
	}
	alice.run("--access", file, "destroy", "--yes").want(t, exitUsage, "--access does not work with this command")
	alice.run("--access", file, "run", "web", "--", "sh").want(t, 1, `this needs the state of stack "local"`)
	alice.run("--access", filepath.Join(t.TempDir(), "none"), "status").want(t, 1, "read the file of --access")
	alice.deps.now = func() time.Time { return testTime.Add(time.Hour) }
	alice.run("--access", file, "status").want(t, 1, "the access of alice to stack local ended at ", "ask an admin")

	admin.cluster.refuse = nil
	admin.run("access", "revoke", "alice").want(t, 0, "alice no longer has access to stack local.")
	admin.run("access", "revoke", "data-1", "--renew").want(t, 0, "All certificates that data-1 had are no longer valid.")
	if got := strings.Join(admin.cluster.revoked, ", "); got != "alice false, data-1 true" {
		t.Errorf("revoked are %s", got)
	}
}
