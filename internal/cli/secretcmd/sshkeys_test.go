package secretcmd_test

import (
	"context"
	"path/filepath"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/cli/clitest"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/ops/remote"
)

func TestSSHKeys(t *testing.T) {
	t.Parallel()
	const key = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIIBz6mO9qHyJTMuiPkPmkyuQVR+hfTBRg2W1KRA0v4nW"
	w := clitest.NewWorld(t)
	in := func(name string) string { return filepath.Join(w.Dir, name) }
	w.Write("alice.pub", key+" alice@laptop\r\n")
	w.Write("alice", "-----BEGIN OPENSSH PRIVATE KEY-----\nsecret\n")
	grant := []string{"access", "grant", "alice", "--role", "admin", "--file", in("alice.json")}

	r := w.Run(append(grant, "--ssh-key", in("alice"), "--ssh-key", in("none.pub"))...).Want(t, cmdutil.ExitUsage, "alice: this is a private key", "none.pub: no such file")
	if strings.Contains(r.Err, "secret") {
		t.Errorf("the error shows the key:\n%s", r.Err)
	}
	w.Run(append(grant, "--ssh-key", in("alice.pub"))...).Want(t, 0, "the nodes of this stack run no SSH server")
	if r := w.Run("access", "list", "-o", "json").Want(t, 0); strings.Count(r.Out, `"sshKeys": "`+key+`\n"`) != 1 {
		t.Errorf("the list is\n%s", r.Out)
	}
	w.Run("access", "grant", "bob", "--file", in("bob.json")).Want(t, 0)

	user := clitest.NewWorld(t) // without a state
	user.Cluster.Statuses = []api.Status{clitest.Status()}
	var reached []remote.Session
	user.Fake.SSH = func(_ context.Context, s remote.Session, _ []string) (int, error) {
		reached = append(reached, s)
		return 0, nil
	}
	user.Run("--access", in("bob.json"), "ssh", "data-1").Want(t, 1, "the access of bob has no SSH key")
	user.Run("--access", in("alice.json"), "ssh", "data-1").Want(t, 0)
	if len(reached) != 1 || reached[0].Address == "" || reached[0].Via.Address == "" {
		t.Errorf("SSH was called with %+v", reached)
	}
}
