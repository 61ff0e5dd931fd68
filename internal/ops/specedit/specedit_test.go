package specedit

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"devctl/stacks"
)

func TestTurnOn(t *testing.T) {
	t.Parallel()
	for before, want := range map[string]string{
		"# mine\nconfig: # all\n\n# first\n    devctl:provider: local\n": "# mine\nconfig: # all\n    devctl:postgres: {}\n\n# first\n    devctl:provider: local\n",
		"config:\n  devctl:provider: local\n  devctl:postgres: {}\n":     "config:\n  devctl:provider: local\n  devctl:postgres: {}\n",
		"config: {\"devctl:provider\": local}\n":                         "add `devctl:postgres: {}` yourself",
	} {
		p := &stacks.Project{StackDir: t.TempDir()}
		if err := os.WriteFile(p.SpecFile("team"), []byte(before), 0o644); err != nil {
			t.Fatal(err)
		}
		_, err := TurnOn(p, "team", "devctl:postgres")
		after, _ := os.ReadFile(p.SpecFile("team"))
		if refused := err != nil && strings.Contains(err.Error(), want) && string(after) == before; !refused && (err != nil || string(after) != want) {
			t.Errorf("%q: got %q, %v, want %q", before, after, err, want)
		}
	}
}

func TestForeignStackStays(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	for name, text := range map[string]string{
		"Pulumi.yaml":     "name: infra",
		"Pulumi.dev.yaml": "config: {aws:region: eu-west-1}",
		"Pulumi.app.yaml": "config: {devctl:provider: local}",
	} {
		if err := os.WriteFile(filepath.Join(root, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	p, err := stacks.FindProject(root)
	if err != nil {
		t.Fatal(err)
	}

	_, err = Delete(p, "dev")

	if _, gone := os.Stat(p.SpecFile("dev")); !errors.As(err, new(*stacks.ForeignError)) || gone != nil {
		t.Errorf("delete: %v, %v", err, gone)
	}
}
