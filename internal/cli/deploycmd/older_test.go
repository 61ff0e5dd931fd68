package deploycmd_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/cli/clitest"
	"devctl/internal/ops/workflows"
	"devctl/test/program"
)

// gitAt runs git in a clone, at noon of a day. All clones have the same user.
func gitAt(t *testing.T, dir, day string, args ...string) {
	settings := []string{"GIT_COMMITTER_DATE=2026-01-" + day + "T12:00:00Z", "git", "-C", dir, "-c", "user.name=test", "-c", "user.email=test@example.com"}
	program.Must(t, "env", append(settings, args...)...)
}

// commitFile writes the day into a file, and commits that.
func commitFile(t *testing.T, dir, day, name string, options ...string) api.Commit {
	if err := os.WriteFile(filepath.Join(dir, name), []byte(day), 0o644); err != nil {
		t.Fatal(err)
	}
	gitAt(t, dir, day, "add", name)
	gitAt(t, dir, day, append([]string{"commit", "--message=" + name}, options...)...)
	return workflows.Folder(dir).Head(t.Context())
}

func TestLackingCommitStops(t *testing.T) {
	t.Parallel()
	eachWay(t, oldVolume, func(t *testing.T, w *clitest.World, command []string) {
		gitAt(t, w.Dir, "01", "init")
		commitFile(t, w.Dir, "01", "start")
		other := t.TempDir()
		gitAt(t, other, "02", "clone", w.Dir, ".")
		hotfix := commitFile(t, other, "02", "hotfix")
		w.Cluster.Checkout = api.Checkout{Commit: hotfix} // from the same login and host
		commitFile(t, w.Dir, "03", "own")

		lacks := "runs commit " + hotfix.String() + ", which this checkout lacks"
		w.Run(command...).Want(t, 1, lacks, "`git pull --rebase`", "--allow-older")
		gitAt(t, w.Dir, "04", "fetch", other, "HEAD:refs/remotes/origin/main")
		w.Run(command...).Want(t, 1, lacks)
		w.Run("deploy", "--preview").Want(t, 0, lacks, "would stop")
		wantUntouched(t, w)

		w.Run(append(command, "--allow-older")...).Want(t, 0)

		w.Cluster.Checkout = api.Checkout{Commit: hotfix}
		gitAt(t, w.Dir, "05", "pull", "--rebase", other)
		w.Run(command...).Want(t, 0)
	})
}

func TestOwnAmendedCommitPasses(t *testing.T) {
	t.Parallel()
	eachWay(t, oldVolume, func(t *testing.T, w *clitest.World, command []string) {
		gitAt(t, w.Dir, "01", "init")
		commitFile(t, w.Dir, "01", "start")
		first := commitFile(t, w.Dir, "02", "own")
		w.Cluster.Checkout = api.Checkout{Commit: first}
		amended := commitFile(t, w.Dir, "03", "own", "--amend")

		if said := w.Run(command...).Want(t, 0).Err; strings.Contains(said, "this replaces") {
			t.Errorf("it warns of the user's own work:\n%s", said)
		}
		if sent := lastCheckout(w).Commit; sent != amended {
			t.Errorf("the stack learns of commit %+v", sent)
		}

		w.Cluster.Checkout = api.Checkout{Commit: first, Colleague: "bob"}
		w.Run(command...).Want(t, 0, "warning: this replaces commit "+first.String()+" of bob")
	})
}

func TestLackingVariablesStop(t *testing.T) {
	t.Parallel()
	eachWay(t, oldVolume, func(t *testing.T, w *clitest.World, command []string) {
		w.Write("stacks/Pulumi.local.yaml", clitest.LocalSpec+"  devctl:services: [team.yaml]\n  devctl:envFile: .env.own\n")
		w.Cluster.Checkout = api.Checkout{VariableFiles: []string{".env.own"}}

		w.Run(command...).Want(t, 1, "runs with the variables of .env.own, and this checkout lacks that file", "git add -f")
		wantUntouched(t, w)

		w.Write("stacks/.env.own", "STORAGE=s3")
		w.Run(command...).Want(t, 0)
		if sent := lastCheckout(w).VariableFiles; !slices.Equal(sent, []string{".env.own"}) {
			t.Errorf("the stack learns of %q", sent)
		}

		w.Write("stacks/.env.own", "# none yet")
		w.Run(command...).Want(t, 0)
		if sent := lastCheckout(w).VariableFiles; len(sent) > 0 {
			t.Errorf("a clone would need %q, which has no variables", sent)
		}
	})
}
