package workflows_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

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
		if got.String() != want.String() || got.Hash != want.Hash || got.Subject != want.Subject || got.Time.IsZero() != (want.Hash == "") {
			t.Errorf("%s: got %q from %s, want %q", when, got, got.Time, want)
		}
	}

	git("init")
	expect("without a commit", api.Commit{})

	write("compose.yaml", "first")
	git("add", ".")
	git("commit", "--message=Add a file\n\nIt is the first.")
	hash := strings.TrimSpace(git("rev-parse", "HEAD"))
	write("untracked", "")
	expect("with an untracked file", api.Commit{Hash: hash, Subject: "Add a file"})

	write("compose.yaml", "second")
	expect("with a changed file", api.Commit{Hash: hash, Dirty: true, Subject: "Add a file"})
}

// team is a repository with the branch main, and its clones. All use the same name and address, and one clock.
type team struct {
	*testing.T
	origin string
	clock  time.Time
}

// run runs a script in a clone. Its function `change FILE TEXT` commits a file, and each line takes an hour.
func (m *team) run(dir, script string) {
	m.Helper()
	const change = `change() { echo "$2" >"$1"; git add "$1"; git commit --message="$2"; }; cd "$0"; `
	for line := range strings.Lines(script) {
		m.clock = m.clock.Add(time.Hour)
		program.Must(m, "env", "GIT_COMMITTER_DATE="+m.clock.Format(time.RFC3339), "GIT_CONFIG_GLOBAL="+os.DevNull,
			"GIT_COMMITTER_NAME=test", "GIT_AUTHOR_NAME=test", "EMAIL=test@example.com", "sh", "-ec", change+line, dir)
	}
}

func (m *team) clone(options string) string {
	dir := m.TempDir()
	m.run(dir, "git clone "+options+" file://"+m.origin+" .")
	return dir
}

func TestOrder(t *testing.T) {
	t.Parallel()
	const (
		fix       = "change fix 1\ngit push"
		fixBranch = "git switch -c fix\nchange fix 1\nchange fix 2\ngit push origin fix"
		squash    = "git switch main\ngit merge --squash fix; git commit -m squash\ngit push origin main :fix"
		moveOn    = "git switch main\nchange other 1\ngit push\n"
		twoMore   = "git switch main\nchange other 1\nchange other 2\ngit push"
	)
	for name, tc := range map[string]struct {
		deployed string // what happens before the deployment, in the colleague's clone
		isOwn    bool   // it happens in the checkout instead
		then     string // what happens there afterwards
		clone    string // if set, the checkout is only cloned then, with these options
		here     string // what happens in the checkout at last
		want     owner.Order
	}{
		"the same":               {deployed: fix, here: "git pull", want: owner.Contains},
		"newer":                  {deployed: fix, here: "change own 1\ngit pull --rebase", want: owner.Contains},
		"older":                  {deployed: fix, here: "git fetch", want: owner.Behind},
		"older, and not fetched": {deployed: fix, want: owner.Earlier},
		"older, whatever the clocks say": {
			deployed: "GIT_COMMITTER_DATE=2020-01-01T00:00:00Z change fix 1\ngit push", here: "git fetch", want: owner.Behind,
		},

		"stale, with a commit":    {deployed: fix, here: "change own 1", want: owner.Diverged},
		"stale, and fetched":      {deployed: fix, here: "change own 1\ngit fetch", want: owner.Diverged},
		"stale, after a look":     {deployed: fix, here: "change own 1\ngit fetch; git checkout origin/main\ngit switch main", want: owner.Diverged},
		"stale, before a revert":  {deployed: "git revert --no-edit HEAD", here: "change own 1", want: owner.Diverged},
		"a colleague's branch":    {deployed: fixBranch, here: "git fetch\nchange own 1", want: owner.Diverged},
		"half of that branch":     {deployed: fixBranch, here: "git fetch\ngit cherry-pick origin/fix^", want: owner.Diverged},
		"all of that branch":      {deployed: fixBranch, here: "git fetch\ngit cherry-pick ..origin/fix", want: owner.Contains},
		"squashed, never fetched": {deployed: fixBranch, then: squash + "\nchange fix 3\ngit push", here: "git pull", want: owner.Contains},
		"squashed after others, and changed again": {
			deployed: fixBranch, then: moveOn + "git merge --squash fix; git commit -m squash\nchange fix 3\ngit push",
			here: "git pull", want: owner.Contains,
		},

		"own, amended":            {isOwn: true, deployed: "change own 1", here: "echo 2 >own; git commit -a --amend -m own", want: owner.Replaces},
		"own, the first, amended": {isOwn: true, deployed: "git switch --orphan new; change own 1", here: "echo 2 >own; git commit -a --amend -m own", want: owner.Replaces},
		"own, rebased twice": {
			isOwn: true, deployed: "change own 1\nchange own 2\ngit rebase --force-rebase HEAD~2",
			here: "git reset --hard HEAD~2; change own 3", want: owner.Replaces,
		},
		"own, on another branch": {isOwn: true, deployed: fixBranch, here: "git switch main; change own 1", want: owner.Replaces},
		"own, but on top of a commit that the branch lacks": {
			isOwn: true, deployed: "change own 1", here: "git reset --hard HEAD~2; change own 2", want: owner.Diverged,
		},

		"shallow, and the same":     {deployed: fix, clone: "--depth=1", want: owner.Contains},
		"shallow, and the next":     {deployed: fix, then: moveOn, clone: "--depth=2", want: owner.Contains},
		"shallow, and much newer":   {deployed: fix, then: twoMore, clone: "--depth=2", want: owner.Unordered},
		"shallow, and older":        {deployed: "change fix 1", clone: "--depth=2", want: owner.Earlier},
		"shallow, without a hotfix": {deployed: fixBranch, then: moveOn, clone: "--depth=2", want: owner.Diverged},
		"shallow, with its squash":  {deployed: fixBranch, then: squash, clone: "--depth=2", want: owner.Contains},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := &team{T: t, origin: t.TempDir(), clock: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)}
			m.run(m.origin, "git init --bare --initial-branch=main")
			deployer := m.clone("")
			m.run(deployer, "change start 1\nchange start 2\ngit push --set-upstream origin HEAD:main")
			checkout := m.clone("")
			if tc.isOwn {
				deployer = checkout
			}

			m.run(deployer, tc.deployed)
			running := workflows.Folder(deployer).Head(t.Context())
			m.run(deployer, tc.then)
			if tc.clone != "" {
				checkout = m.clone(tc.clone)
			}
			m.run(checkout, tc.here)

			folder := workflows.Folder(checkout)
			head := folder.Head(t.Context())
			if got := folder.Order(t.Context(), head, running); got != tc.want {
				t.Errorf("got %d, want %d", got, tc.want)
			}
			if got := folder.Order(t.Context(), head, api.Commit{}); got != owner.Unordered {
				t.Errorf("got %d for an unknown commit", got)
			}
			if got := folder.Order(t.Context(), head, api.Commit{Hash: strings.Repeat("a", 40)}); tc.clone != "" && got != owner.Unordered {
				t.Errorf("a shallow clone got %d for a commit without a time", got)
			}
		})
	}
}
