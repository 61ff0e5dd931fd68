package commands_test

import (
	"slices"
	"strings"
	"testing"

	"devctl/internal/cli/clitest"
	"devctl/internal/cli/commands"
)

// droppingCommands use the controllers' drop. The tests of internal/controller list their routes.
var droppingCommands = []string{"destroy", "postgres delete", "redis delete", "volume delete", "backup restore", "postgres restore"}

// commandsWithoutDrop have a name that suggests a loss. Each has its reason to need no drop.
var commandsWithoutDrop = map[string]string{
	"backup prune":          "the latest backup stays, with all that it needs",
	"env delete":            "the data of environments is temporary",
	"volume import":         "the replaced files stay in another volume, until `volume delete` drops that",
	"postgres import":       "the server's archive has the replaced database",
	"redis import":          "it writes keys like any client, and exports the present ones first",
	"etcd snapshot restore": "it keeps the servers and volumes that the stack has now",
	"stack delete":          "it refuses a stack that still exists",
	"stack import":          "it only writes the state",
	"service import":        "it only changes the list of services",
	"secrets delete":        "secrets are not data of databases or volumes",
	"secrets import":        "secrets are not data of databases or volumes",
}

func TestCommandsThatDropDataSaveItFirst(t *testing.T) {
	t.Parallel()
	verbs := []string{"delete", "destroy", "remove", "rm", "drop", "prune", "purge", "reset", "flush", "clear", "restore", "import", "replace"}

	listed := 0
	for _, cmd := range allCommands(commands.NewRootCommand(clitest.NewWorld(t).Session)) {
		name := strings.TrimPrefix(cmd.CommandPath(), "devctl ")
		switch skip := cmd.Flags().Lookup("no-backup"); {
		case slices.Contains(droppingCommands, name):
			listed++
			if skip == nil || skip.DefValue != "false" {
				t.Errorf("%s must save the data, unless it gets --no-backup", name)
			}
		case commandsWithoutDrop[name] != "":
			listed++
		case slices.Contains(verbs, cmd.Name()) && !cmd.Hidden:
			t.Errorf("%s is new: if it removes data, use ops.Stack.Delete; then add it to a list", name)
		}
	}
	if want := len(droppingCommands) + len(commandsWithoutDrop); listed != want {
		t.Errorf("only %d of the %d listed commands exist", listed, want)
	}
}
