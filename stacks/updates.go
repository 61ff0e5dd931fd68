package stacks

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"

	"devctl/images"
	"devctl/internal/base/atomicfile"
)

// packagesName returns the name of the file with the packages in a stack's images.
func packagesName(stack string) string { return "Pulumi." + stack + ".packages" }

// packages reads the packages in a stack's images. They are empty if they were not written down.
func (p *Project) packages(stack string) (images.Packages, error) {
	data, err := fs.ReadFile(p.files, packagesName(stack))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read the packages of stack %q: %w", stack, err)
	}
	return images.ParsePackages(filepath.Join(p.StackDir, packagesName(stack)), string(data))
}

// CoreOS returns the key with the release of Fedora CoreOS, and its value. On DigitalOcean, this is the URL of the image.
// Both are empty if the stack does not use a public release.
func (s *Spec) CoreOS() (key, release string) {
	switch {
	case s.Provider == ProviderAWS:
		return "devctl:aws.coreos.release", s.AWS.CoreOS.Release
	case s.Provider == ProviderDigitalOcean && s.DigitalOcean.CoreOS.URL != "":
		return "devctl:digitalocean.coreos.url", s.DigitalOcean.CoreOS.URL
	}
	return "", ""
}

// Update writes the versions that a stack's next `up` uses: the packages in its images, and the release of Fedora CoreOS.
// Empty values stay as they are. It returns the changed files.
func (p *Project) Update(s *Spec, packages images.Packages, coreos string) (changed []string, err error) {
	if len(packages) > 0 {
		file := filepath.Join(p.StackDir, packagesName(s.Stack))
		if err := atomicfile.Write(file, []byte(packages.String()), 0o644); err != nil {
			return nil, err
		}
		changed = append(changed, file)
	}
	if coreos == "" {
		return changed, nil
	}
	file := p.file(s.Stack)
	text, err := withCoreOS(file, s.Stack, coreos)
	if err != nil {
		return changed, fmt.Errorf("set the release of Fedora CoreOS: %w", err)
	}
	if err := atomicfile.Write(file, []byte(text), 0o644); err != nil {
		return changed, err
	}
	return append(changed, file), nil
}

// withCoreOS returns the text of a spec with another release of Fedora CoreOS.
func withCoreOS(file, stack, release string) (string, error) {
	spec, data, err := parseFile(file, stack)
	if err != nil {
		return "", err
	}
	key, old := spec.CoreOS()
	lines := strings.Split(string(data), "\n")
	spec.source.replace(lines, key, old, release)
	text := strings.Join(lines, "\n")
	if spec, err = Parse(file, []byte(text), stack); err != nil {
		return "", err
	}
	if _, now := spec.CoreOS(); now != release {
		return "", fmt.Errorf("cannot find %q in %s; change %s to %q yourself", old, file, key, release)
	}
	return text, nil
}
