package images

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
)

// Input is what a name in a Dockerfile stands for. Only one field is set.
type Input struct {
	Image  string
	Folder string
	Build  *Build // of another service
}

// InputPin starts the name of an api.Pin for an Input that devctl builds. Its ID is the hash of the sources.
const InputPin = "build://"

// BuildSecret is a secret that a Dockerfile can mount. It is only read if the image must be built.
type BuildSecret struct {
	File string                 // path
	Read func() (string, error) // if there is no file
}

// describeInputs returns the lines of a build's hash for its contexts and secrets. It leaves out the secrets' values.
func (b Build) describeInputs() string {
	var out strings.Builder
	for _, name := range slices.Sorted(maps.Keys(b.Contexts)) {
		input := b.Contexts[name]
		if input.Build != nil {
			input.Folder = input.Build.Context
		}
		folder, _ := filepath.Rel(b.Context, input.Folder) // empty for an image
		fmt.Fprintf(&out, "context %q %q %q\n", name, input.Image, folder)
	}
	for _, id := range slices.Sorted(maps.Keys(b.Secrets)) {
		fmt.Fprintf(&out, "secret %q\n", id)
	}
	return out.String()
}

// hiddenPaths returns the real paths of the Hidden files that exist.
func (b Build) hiddenPaths() (paths []string) {
	for _, file := range b.Hidden {
		if path, err := filepath.EvalSymlinks(file); err == nil {
			paths = append(paths, path)
		}
	}
	return paths
}

// Title names a build in messages.
func (b Build) Title() string {
	if len(b.Services) == 0 {
		return b.Context
	}
	return strings.Join(slices.Sorted(slices.Values(b.Services)), ", ")
}
