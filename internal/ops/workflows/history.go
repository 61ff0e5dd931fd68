package workflows

import (
	"context"
	"fmt"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/api/owner"
	"devctl/internal/base/gitrepo"
	"devctl/internal/base/lists"
)

// Folder is a folder in a checkout. Without git, nothing is known about it.
type Folder string

// git returns the output of a command, or "" after an error.
func (f Folder) git(ctx context.Context, args ...string) string {
	out, _ := gitrepo.Run(ctx, string(f), args...)
	return out
}

func (f Folder) lines(ctx context.Context, args ...string) []string {
	return strings.FieldsFunc(f.git(ctx, args...), func(r rune) bool { return r == '\n' })
}

// Head returns the commit that is checked out, and whether tracked files differ from it.
func (f Folder) Head(ctx context.Context) api.Commit {
	changes := make(chan string, 1)
	go func() { changes <- f.git(ctx, "--no-optional-locks", "status", "--porcelain", "--untracked-files=no") }()
	commit, rest, _ := strings.Cut(f.git(ctx, "log", "-1", "--no-show-signature", "--format=%H@%ct %T %s"), " ")
	tree, subject, _ := strings.Cut(rest, " ")
	head := owner.ParseCommit(commit)
	dirty := <-changes != ""

	if head == "" {
		return api.Commit{}
	}
	return api.Commit{Hash: head.Hash(), Dirty: dirty, Time: head.Time().UTC(), Tree: tree, Subject: subject}
}

// Order compares the folder's head with another commit. It fetches nothing: if the clone is shallow or lacks that
// commit, their times decide.
func (f Folder) Order(ctx context.Context, head, other api.Commit) owner.Order {
	if head.Hash == "" || other.Hash == "" {
		return owner.Unordered
	}
	if head.Hash == other.Hash {
		return owner.Contains
	}

	switch common := f.git(ctx, "merge-base", "--end-of-options", head.Hash, other.Hash); {
	case common == other.Hash:
		return owner.Contains
	case common == head.Hash:
		return owner.Behind
	case f.hasSquashed(ctx, head, other):
		return owner.Contains
	case f.lacksOnlyOwn(ctx, head, other):
		return owner.Replaces
	case common == "" && !head.Time.After(other.Time):
		return owner.Earlier
	case f.isCutOffAfter(ctx, head, other.Time):
		return owner.Unordered
	}
	return owner.Diverged
}

// maxTrialMerges limits the time that hasSquashed takes.
const maxTrialMerges = 20

// hasSquashed reports whether head, or a commit that it got after the other one, has all changes of that one.
func (f Folder) hasSquashed(ctx context.Context, head, other api.Commit) bool {
	since := fmt.Sprint("--max-age=", max(other.Time.Unix(), 0))
	later := f.lines(ctx, "rev-list", "--reverse", "--no-commit-header", "--format=%H %T", since, head.Hash)
	for n, line := range later {
		hash, tree, _ := strings.Cut(line, " ")
		if tree == other.Tree {
			return true
		}

		// The first ones count too, because later commits may change the same lines again.
		isTried := n < maxTrialMerges || hash == head.Hash
		if isTried && f.git(ctx, "merge-tree", "--write-tree", "--end-of-options", hash, other.Hash) == tree {
			return true
		}
	}
	return false
}

// lacksOnlyOwn reports whether head has a copy of each commit of other, except for those that were created in this clone.
func (f Folder) lacksOnlyOwn(ctx context.Context, head, other api.Commit) bool {
	lacking, err := gitrepo.Run(ctx, string(f), "rev-list", "--cherry-pick", "--right-only", "--no-merges",
		"--end-of-options", head.Hash+"..."+other.Hash)
	return err == nil && len(lists.Without(strings.Fields(lacking), f.ownCommits(ctx))) == 0
}

// ownCommits returns those that entered the reflog when they were committed, and under their committer's name. That
// tells them from the commits of another clone, even of the same user.
func (f Folder) ownCommits(ctx context.Context) (hashes []string) {
	const format = "--format=%H%x00%ce%x00%ge%x00@{%ct}%x00%gd"
	for _, line := range f.lines(ctx, "log", "--walk-reflogs", "--no-show-signature", "--date=unix", format, "HEAD", "--branches", "--") {
		field := strings.Split(line, "\x00")
		hash, committer, user, committed, entry := field[0], field[1], field[2], field[3], field[4]
		if committer == user && strings.HasSuffix(entry, committed) {
			hashes = append(hashes, hash)
		}
	}
	return hashes
}

// isCutOffAfter reports whether the clone is shallow, and a line of head's history does not reach back before a time.
func (f Folder) isCutOffAfter(ctx context.Context, head api.Commit, when time.Time) bool {
	since := fmt.Sprint("--max-age=", max(when.Unix(), 0))
	return f.git(ctx, "rev-parse", "--is-shallow-repository") == "true" &&
		f.git(ctx, "rev-list", "--max-parents=0", since, head.Hash) != ""
}

// Predates reports whether the folder is known to have nothing newer than a commit: it lacks that one, or it is that
// one with unchanged specs.
func (f Folder) Predates(ctx context.Context, head api.Commit, last owner.Commit) bool {
	if head.Hash != "" && head.Hash == last.Hash() {
		return f.git(ctx, "status", "--porcelain", "--ignored", "--", ":(glob)**/Pulumi*.y*ml") == ""
	}
	order := f.Order(ctx, head, api.Commit{Hash: last.Hash(), Time: last.Time()})
	return order != owner.Contains && order != owner.Unordered
}
