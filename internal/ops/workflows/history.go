package workflows

import (
	"context"
	"strings"

	"devctl/api"
	"devctl/internal/api/owner"
	"devctl/internal/base/child"
)

// Folder is a folder in a checkout. Without git, nothing is known about it.
type Folder string

// git returns the output of a command, or "" after an error.
func (f Folder) git(ctx context.Context, args ...string) string {
	out, err := child.Output(ctx, "git", append([]string{"-C", string(f)}, args...)...)
	if err != nil {
		return ""
	}
	return strings.TrimSuffix(out, "\n")
}

// Head returns the commit that is checked out.
func (f Folder) Head(ctx context.Context) owner.Commit {
	return owner.ParseCommit(f.git(ctx, "log", "-1", "--no-show-signature", "--format=%H@%ct"))
}

// Source returns the same commit for the history of releases, and whether tracked files differ from it.
func (f Folder) Source(ctx context.Context) api.Commit {
	hash := f.Head(ctx).Hash()
	if hash == "" {
		return api.Commit{}
	}
	return api.Commit{Hash: hash, Dirty: f.git(ctx, "--no-optional-locks", "status", "--porcelain", "--untracked-files=no") != ""}
}

// Predates reports whether the folder is known to have nothing newer than a commit: it lacks that one, or it is that
// one with unchanged specs.
func (f Folder) Predates(ctx context.Context, last owner.Commit) bool {
	head := f.Head(ctx)
	if head == "" || last == "" {
		return false
	}
	if head == last {
		return f.git(ctx, "status", "--porcelain", "--ignored", "--", ":(glob)**/Pulumi*.y*ml") == ""
	}

	switch common := f.git(ctx, "merge-base", head.Hash(), last.Hash()); common {
	case last.Hash():
		return false
	case "": // the clone is shallow, or lacks the commit
		return !head.Time().After(last.Time())
	}
	return true
}
