package stacks

import (
	"os"
	"strings"
	"testing"
)

func TestTurnOn(t *testing.T) {
	t.Parallel()
	for before, want := range map[string]string{
		"# mine\nconfig: # all\n\n# first\n    devctl:provider: local\n": "# mine\nconfig: # all\n    devctl:postgres: {}\n\n# first\n    devctl:provider: local\n",
		"config:\n  devctl:provider: local\n  devctl:postgres: {}\n":     "config:\n  devctl:provider: local\n  devctl:postgres: {}\n",
		"config: {\"devctl:provider\": local}\n":                         "add it yourself",
	} {
		p := &Project{StackDir: t.TempDir()}
		if err := os.WriteFile(p.file("team"), []byte(before), 0o644); err != nil {
			t.Fatal(err)
		}
		_, err := p.TurnOn("team", "devctl:postgres")
		after, _ := os.ReadFile(p.file("team"))
		if refused := err != nil && strings.Contains(err.Error(), want) && string(after) == before; !refused && (err != nil || string(after) != want) {
			t.Errorf("%q: got %q, %v, want %q", before, after, err, want)
		}
	}
}
