package secretcmd_test

import (
	"os"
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
	grant("wanted.json").Want(t, 1, "wanted.json was not written, because your next commit could contain it")
	w.Write("mine.json", "{}")
	grant("mine.json").Want(t, 1, "file exists")
	if got := git("status", "--short", "*.json"); got != "A  stacks/ci.json\n?? mine.json" {
		t.Errorf("after two refusals, git shows %q", got)
	}
}

func TestNothingIsWrittenThatBuildsWouldTake(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Environ["DEVCTL_HOME"] = t.TempDir()
	if err := os.MkdirAll(filepath.Join(w.Environ["DEVCTL_HOME"], "exports.json", "in the way"), 0o700); err != nil {
		t.Fatal(err)
	}

	file := filepath.Join(w.Dir, "ci.json")
	w.Run("access", "grant", "ci", "--file", file).Want(t, 1, "was not written, because your next build could contain it")
	if _, err := os.Stat(file); err == nil {
		t.Error("it has written the file")
	}
}

func TestAccessFileInACloneOfTheProject(t *testing.T) {
	t.Parallel()
	w := withApp(t)
	w.Run("access", "grant", "bob", "--role", "operator", "--file", filepath.Join(w.Dir, "local-bob.json")).Want(t, 0)
	program.Must(t, "git", "-C", w.Dir, "init")
	w.Environ["DEVCTL_HOME"] = t.TempDir()

	w.Run("secrets", "get", "redis-app").Want(t, 1, "reading it needs the state")
	if got := program.Must(t, "git", "-C", w.Dir, "status", "--short", "*.json"); got != "" {
		t.Errorf("git shows %q", got)
	}

	program.Must(t, "git", "-C", w.Dir, "add", "--force", "local-bob.json")
	w.Run("status").Want(t, 1, "local-bob.json is secret, and your next commit could contain it", "git tracks it")
	program.Must(t, "git", "-C", w.Dir, "rm", "--cached", "local-bob.json")

	w.Environ["DEVCTL_PASSPHRASE"] = "of the team" // an admin, who keeps using the state
	run(w, clitest.SecretValue, "set", "redis-app").Want(t, 0)
	if got := w.Run("secrets", "get", "redis-app").Want(t, 0).Out; got != clitest.SecretValue+"\n" {
		t.Errorf("an admin gets %q", got)
	}
}
