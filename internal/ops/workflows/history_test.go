package workflows_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/api/owner"
	"devctl/internal/ops/workflows"
	"devctl/test/program"
)

func TestHead(t *testing.T) {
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
		got := workflows.Folder(dir).Head(t.Context())
		if got.String() != want.String() || got.Hash != want.Hash || got.Time.IsZero() != (want.Hash == "") {
			t.Errorf("%s: got %q from %s, want %q", when, got, got.Time, want)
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

func TestOrder(t *testing.T) {
	t.Parallel()
	origin := t.TempDir()
	git := func(args ...string) { program.Must(t, "git", append([]string{"-C", origin}, args...)...) }
	commit := func(branch, day string) api.Commit {
		git("checkout", "-b", branch)
		program.Must(t, "env", "GIT_COMMITTER_DATE=2026-01-"+day+"T12:00:00Z", "git", "-C", origin,
			"-c", "user.name=test", "-c", "user.email=test@example.com", "commit", "--allow-empty", "--message="+branch)
		return workflows.Folder(origin).Head(t.Context())
	}
	git("init")
	first := commit("first", "01")
	second := commit("second", "02")
	commit("third", "03")
	skewed := commit("skewed", "01") // its author's clock is wrong
	git("checkout", "first")
	commit("side", "04")

	for name, tc := range map[string]struct {
		branch, clone string
		running       api.Commit
		want          owner.Order
	}{
		"the same":                       {"second", "--depth=1", second, owner.Contains},
		"newer":                          {"third", "--single-branch", first, owner.Contains},
		"older":                          {"first", "--no-single-branch", second, owner.Behind},
		"older, whatever the clocks say": {"third", "--no-single-branch", skewed, owner.Behind},
		"older, and not fetched":         {"first", "--single-branch", second, owner.Earlier},
		"older, and shallow":             {"first", "--depth=2", second, owner.Earlier},
		"newer, and shallow":             {"third", "--depth=1", first, owner.Unordered},
		"another branch":                 {"side", "--no-single-branch", second, owner.Diverged},
		"another branch, not fetched":    {"side", "--single-branch", second, owner.Diverged},
		"shallow, without a time":        {"first", "--depth=1", api.Commit{Hash: second.Hash}, owner.Unordered},
		"nothing is known":               {"first", "--depth=1", api.Commit{}, owner.Unordered},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			program.Must(t, "git", "clone", "--branch="+tc.branch, tc.clone, "file://"+origin, dir)
			clone := workflows.Folder(dir)
			if got := clone.Order(t.Context(), clone.Head(t.Context()), tc.running); got != tc.want {
				t.Errorf("got %d, want %d", got, tc.want)
			}
		})
	}
}
