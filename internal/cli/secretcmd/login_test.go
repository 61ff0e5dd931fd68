package secretcmd_test

import (
	"path/filepath"
	"testing"

	"devctl/api"
	"devctl/internal/cli/clitest"
	"devctl/internal/cli/cmdutil"
)

func TestLinkAndLogout(t *testing.T) {
	t.Parallel()
	w, file := clitest.NewWorld(t), filepath.Join(t.TempDir(), "alice.json")
	w.Run("access", "grant", "alice", "--file", file).Want(t, 0)
	w.Run("access", "grant", "bob", "--file", file+".bob").Want(t, 0)
	if r := w.Run("access", "link", "bob", "--host", "wiki.test").Want(t, 0, "This link signs bob in"); r.Out != "https://wiki.test/bob\n" {
		t.Errorf("it prints %q, want only the link", r.Out)
	}
	w.Run("access", "link").Want(t, cmdutil.ExitUsage, "NAME is missing")
	w.Run("access", "logout", "alice").Want(t, 0, "Ended 1 session ")
	w.Run("access", "logout", "--all").Want(t, 0, "Ended 2 sessions")
	w.Run("access", "logout").Want(t, cmdutil.ExitUsage, "either NAME or --all")
	w.Run("access", "logout", "alice", "--all").Want(t, cmdutil.ExitUsage, "either NAME or --all")
	w.Run("--access", file, "access", "link").Want(t, 0, "This link signs alice in")
	w.Cluster.Refuse = &api.Error{Message: "no service of the stack needs a login"}
	w.Run("access", "link", "bob").Want(t, 1, "no service of the stack needs a login")
}
