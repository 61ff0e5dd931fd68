package commands_test

import (
	"path/filepath"
	"testing"

	"devctl/internal/base/lists"
	"devctl/internal/cli/clitest"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/commands"
)

func TestEveryCommandDeclaresWhatItNeeds(t *testing.T) {
	t.Parallel()
	root := commands.NewRootCommand(clitest.NewWorld(t).Session)
	root.InitDefaultHelpCmd()

	for _, cmd := range allCommands(root) {
		withoutState := cmdutil.Controllers.In(cmd) || cmdutil.Project.In(cmd)
		declared := []bool{cmdutil.NoStack.In(cmd), cmdutil.State.In(cmd), withoutState}
		if lists.Count(declared, func(is bool) bool { return is }) != 1 {
			t.Errorf("%s must declare its needs in Annotations, see cmdutil.Need", cmd.CommandPath())
		}
	}
}

func TestNeedsDecideAboutAnAccessFile(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "alice.json")
	clitest.NewWorld(t).Run("access", "grant", "alice", "--role", "operator", "--file", file).Want(t, 0)

	w := clitest.NewWorld(t)
	w.Env.Outputs = nil // she has no state
	w.Environ["DEVCTL_ACCESS"] = file

	w.Run("version").Want(t, 0)
	w.Run("redis", "list").Want(t, 0)
	w.Run("secrets", "list").Want(t, cmdutil.ExitUsage, "--access does not work")
	w.Run("access", "list").Want(t, cmdutil.ExitUsage, "--access does not work", "it works with: access link")
}
