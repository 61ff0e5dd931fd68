package secretcmd_test

import (
	"path/filepath"
	"testing"

	"devctl/internal/cli/clitest"
	"devctl/test/program"
)

func TestGitIgnoresAccessFiles(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	git := func(args ...string) string { return program.Must(t, "git", append([]string{"-C", w.Dir}, args...)...) }
	grant := func(file string) clitest.Result {
		return w.Run("access", "grant", "ci", "--file", filepath.Join(w.Dir, file))
	}
	git("init")
	w.Write("stacks/ci.json", "{}")
	for _, file := range []string{"ci.json", "stacks/*.json", "stacks/#my [key].json", "-key.json"} {
		grant(file).Want(t, 0)
	}
	git("add", "-A")
	if got := git("ls-files", "*.json"); got != "stacks/ci.json" {
		t.Errorf("git takes %q, want only the user's own file", got)
	}
	w.Write(".gitignore", "!wanted.json\n")
	grant("wanted.json").Want(t, 0, "wanted.json is secret, and your next commit may contain it")
}
