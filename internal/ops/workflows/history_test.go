package workflows_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/ops/workflows"
	"devctl/test/program"
)

func TestSource(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	git := func(args ...string) string {
		return program.Must(t, "git", append([]string{"-C", dir, "-c", "user.name=test", "-c", "user.email=test@example.com"}, args...)...)
	}
	write := func(name, text string) {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	expect := func(when string, want api.Commit) {
		if got := workflows.Folder(dir).Source(t.Context()); got != want {
			t.Errorf("%s: got %q, want %q", when, got, want)
		}
	}

	git("init")
	expect("without a commit", api.Commit{})

	write("compose.yaml", "first")
	git("add", ".")
	git("commit", "--message=first")
	hash := strings.TrimSpace(git("rev-parse", "HEAD"))
	write("untracked", "")
	expect("with an untracked file", api.Commit{Hash: hash})

	write("compose.yaml", "second")
	expect("with a changed file", api.Commit{Hash: hash, Dirty: true})
}
