// Package integrity finds the images in podman's store that a power cut has damaged. It only reads. podman itself
// cannot describe such an image, and has no check before version 5.2.
package integrity

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"devctl/internal/base/jsonfile"
)

// OfNode is the folder of root's store.
const OfNode = "/var/lib/containers/storage"

// Store is what podman's lists said when it was opened.
type Store struct {
	dir    string
	layers map[string]layer // by ID
	images []Image
}

// Image is an image in the store.
type Image struct {
	ID    string
	Names []string
	Top   string `json:"layer"`
}

type layer struct {
	ID     string
	Parent string
	Digest string `json:"diff-digest"` // empty for that of a container
	Flags  struct{ Incomplete bool }
}

// Open reads the lists of a store. One that does not exist is empty.
func Open(dir string) (Store, error) {
	s := Store{dir: dir, layers: map[string]layer{}}
	var layers []layer
	for file, into := range map[string]any{"overlay-layers/layers.json": &layers, "overlay-images/images.json": &s.images} {
		if err := jsonfile.Read(filepath.Join(dir, file), into); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return Store{}, fmt.Errorf("read podman's %s: %w", file, err)
		}
	}
	for _, l := range layers {
		if l.Digest != "" && !l.Flags.Incomplete { // podman removes incomplete ones itself
			s.layers[l.ID] = l
		}
	}
	return s, nil
}

// Layers returns the digests of the layers of an image, and whether the store has the image.
func (s Store) Layers(name string) (digests []string, found bool) {
	at := slices.IndexFunc(s.images, func(i Image) bool { return slices.Contains(i.Names, name) })
	if at < 0 {
		return nil, false
	}
	return s.digests(s.images[at].Top), true
}

// Digests returns those of all complete layers.
func (s Store) Digests() map[string]bool {
	all := map[string]bool{}
	for _, l := range s.layers {
		all[l.Digest] = true
	}
	return all
}

// Has reports whether the store has the image whose config has this hash.
func (s Store) Has(id string) bool {
	return slices.ContainsFunc(s.images, func(i Image) bool { return i.ID == id })
}

// chain returns a layer and those below it, the lowest first.
func (s Store) chain(top string) (out []layer) {
	for l, found := s.layers[top]; found && len(out) < len(s.layers); l, found = s.layers[l.Parent] {
		out = append(out, l)
	}
	slices.Reverse(out)
	return out
}

func (s Store) digests(top string) (out []string) {
	for _, l := range s.chain(top) {
		out = append(out, l.Digest)
	}
	return out
}

// Damage is all that has to go so that podman deletes some broken layers.
type Damage struct {
	Reason string  // what is wrong with one of them; empty if none is broken
	Images []Image // in an order in which podman can remove them
	// Strays are the layers of interrupted loads, as digests with the lowest first. They are in no image.
	Strays [][]string
}

// Check looks for broken layers among those with these digests.
func (s Store) Check(digests []string) (d Damage) {
	broken, used := map[string]bool{}, map[string]bool{}
	for id, l := range s.layers {
		used[l.Parent] = true
		if !slices.Contains(digests, l.Digest) {
			continue
		}
		if err := s.check(l); err != nil {
			broken[id], d.Reason = true, err.Error()
		}
	}
	affected := func(top string) bool {
		return slices.ContainsFunc(s.chain(top), func(l layer) bool { return broken[l.ID] })
	}
	for _, image := range s.images {
		used[image.Top] = true
		if affected(image.Top) {
			d.Images = append(d.Images, image)
		}
	}
	// podman keeps an image while another one builds on it.
	slices.SortStableFunc(d.Images, func(a, b Image) int { return cmp.Compare(len(s.chain(b.Top)), len(s.chain(a.Top))) })
	for id := range s.layers {
		if !used[id] && affected(id) {
			d.Strays = append(d.Strays, s.digests(id))
		}
	}
	return d
}
