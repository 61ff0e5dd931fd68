package owner

import (
	"cmp"
	"strings"

	"devctl/api"
)

// Repository identifies the repository from which an app is deployed, as ROOT.REMOTE. These are short hashes of its
// first commit and of its remote. Each can be empty: a shallow clone lacks the first, and a new repository the second.
type Repository string

// NewRepository returns the identity of a folder in a repository. Empty arguments are unknown.
func NewRepository(rootCommit, remote, folder string) Repository {
	short := func(text string) string {
		if text == "" {
			return ""
		}
		return api.HashOf(text + " " + folder)[:12]
	}
	return Repository(short(rootCommit) + "." + short(remote))
}

// Same reports whether two checkouts have the same first commit or the same remote.
func (r Repository) Same(other Repository) bool {
	equal, _ := r.compare(other)
	return equal > 0
}

// Differs reports whether two checkouts are known to be of different repositories.
func (r Repository) Differs(other Repository) bool {
	equal, unequal := r.compare(other)
	return equal == 0 && unequal > 0
}

// Remotes compares only the remotes. Neither result is true if one is unknown.
func (r Repository) Remotes(other Repository) (same, differ bool) {
	_, remote := r.parts()
	_, otherRemote := other.parts()
	known := remote != "" && otherRemote != ""
	return known && remote == otherRemote, known && remote != otherRemote
}

// After returns the record for a deployment from r. A hash that r does not know stays, unless r is another repository.
func (r Repository) After(last Repository) Repository {
	if r.Differs(last) {
		return r
	}
	root, remote := r.parts()
	lastRoot, lastRemote := last.parts()
	return Repository(cmp.Or(root, lastRoot) + "." + cmp.Or(remote, lastRemote))
}

func (r Repository) parts() (root, remote string) {
	root, remote, _ = strings.Cut(string(r), ".")
	return root, remote
}

// compare counts the hashes that both have.
func (r Repository) compare(other Repository) (equal, unequal int) {
	root, remote := r.parts()
	otherRoot, otherRemote := other.parts()
	for _, pair := range [][2]string{{root, otherRoot}, {remote, otherRemote}} {
		switch {
		case pair[0] == "", pair[1] == "":
		case pair[0] == pair[1]:
			equal++
		default:
			unequal++
		}
	}
	return equal, unequal
}
