package api

import (
	"slices"
)

// The proxies of all nodes have the same files, and these grow with the number of instances. So etcd and the API have each of them
// once, and assignments refer to it by its hash.

// minShared is the size in bytes from which a file is worth another request.
const minShared = 8 << 10

// SharedQuery is the parameter of a request for Assigned with which a client accepts the result of Pack.
const SharedQuery = "shared"

// Share returns Assignment.Shared for files that many assignments have.
func Share(files []File) (hashes map[string]string) {
	for _, f := range files {
		if len(f.Content) < minShared {
			continue
		}
		if hashes == nil {
			hashes = map[string]string{}
		}
		hashes[f.Path] = HashOf(f.Content)
	}
	return hashes
}

// Contents are the contents of shared files, by their hashes.
type Contents map[string]string

// Take returns an assignment without the contents of its shared files, and adds these to c.
func (c Contents) Take(a Assignment) Assignment {
	if len(a.Shared) > 0 {
		a.Files = slices.Clone(a.Files)
	}
	for i, f := range a.Files {
		if hash := a.Shared[f.Path]; hash != "" && f.Content != "" {
			c[hash], a.Files[i].Content = f.Content, ""
		}
	}
	return a
}

// Fill undoes Take. It returns the hashes of the contents that neither c nor the assignment has.
func (c Contents) Fill(a Assignment) (filled Assignment, missing []string) {
	if len(a.Shared) > 0 {
		a.Files = slices.Clone(a.Files)
	}
	for i, f := range a.Files {
		switch hash := a.Shared[f.Path]; {
		case hash == "":
		case c[hash] != "":
			a.Files[i].Content = c[hash]
		case f.Content == "":
			missing = append(missing, hash)
		}
	}
	return a, missing
}

// Pack moves the contents of shared files from the assignments to Contents.
func (a *Assigned) Pack() {
	a.Assignments, a.Contents = slices.Clone(a.Assignments), Contents{}
	for i, one := range a.Assignments {
		a.Assignments[i] = a.Contents.Take(one)
	}
}

// Unpack undoes Pack.
func (a *Assigned) Unpack() {
	for i, one := range a.Assignments {
		a.Assignments[i], _ = a.Contents.Fill(one) // the controllers replace an assignment whose file is lost
	}
	a.Contents = nil
}
