package stackcmd_test

import (
	"strings"
	"testing"

	"devctl/internal/cli/clitest"
)

func TestImportFromServersRefusesBadInput(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Run("stack", "import", "--from-servers", "state.json").Want(t, 2, "takes no FILE")
	w.Run("stack", "import", "--keep-secrets", "state.json").Want(t, 2, "needs --from-servers")
	w.Run("stack", "import", "--from-servers").Want(t, 2, "needs a stack on your own servers")
	w.Run("stack", "import", "--from-servers", "--force").Want(t, 2, "needs confirmation")
}

func TestStackPassphrase(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	generated := w.Run("stack", "passphrase").Want(t, 0).Out
	if again := w.Run("stack", "passphrase").Want(t, 0).Out; len(strings.TrimSpace(generated)) < 26 || again != generated {
		t.Errorf("it prints %q, and then %q", generated, again)
	}
	w.Environ["DEVCTL_PASSPHRASE"] = "the team's"
	if got := w.Run("stack", "passphrase").Want(t, 0).Out; got != "the team's\n" {
		t.Errorf("with the variable, it prints %q", got)
	}
}
