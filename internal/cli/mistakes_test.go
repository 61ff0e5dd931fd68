package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"devctl/internal/base/secretfile"
	"devctl/internal/cli/clitest"
	"devctl/internal/cli/session"
	"devctl/test/size"
)

// TestTypoInASpecWithASharedState checks that no command takes the empty data folder for the stack's state.
func TestTypoInASpecWithASharedState(t *testing.T) {
	size.Long(t, "it runs the engine several times")
	bin, err := filepath.Abs("../../bin")
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("DEVCTL_BIN_DIR", bin)
	t.Setenv(secretfile.PassphraseVariable, "of the team")
	t.Chdir(t.TempDir())
	spec := clitest.LocalSpec + "  devctl:state: {backend: 'file://" + t.TempDir() + "'}\n"
	write := func(name, text string) {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	devctl := func(code int, command string, parts ...string) string {
		t.Helper()
		var said strings.Builder
		streams := session.Streams{In: strings.NewReader(clitest.SecretValue), Out: &said, Err: &said}
		if got := Run(t.Context(), streams, strings.Fields(command+" -s shared")); got != code {
			t.Errorf("%s: exit code %d, want %d:\n%s", command, got, code, &said)
		}
		clitest.WantWords(t, said.String(), parts...)
		return said.String()
	}

	t.Setenv("DEVCTL_HOME", t.TempDir())
	write("Pulumi.yaml", "name: shop\nruntime: go\n")
	write("Pulumi.shared.yaml", spec)
	devctl(0, "secrets set redis-app") // this creates the state
	devctl(0, "stack export state.json")

	// This machine knows the backend, so it can still read the state. But the spec may name a new one.
	write("Pulumi.shared.yaml", strings.Replace(spec, "backend", "bakend", 1))
	devctl(0, "stack export state.json")
	devctl(2, "stack import state.json --yes", "bakend")

	t.Setenv("DEVCTL_HOME", t.TempDir())
	for _, command := range []string{"stack export state.json", "stack delete shared --yes", "stack unlock shared --yes", "destroy --yes"} {
		devctl(2, command, "bakend")
	}
	if said := devctl(1, "doctor", "its spec has mistakes"); strings.Contains(said, "destroy") {
		t.Errorf("doctor advises destroy:\n%s", said)
	}
}
