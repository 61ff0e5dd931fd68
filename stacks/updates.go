package stacks

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"devctl/images"
)

// packagesName returns the name of the file with the packages in a stack's images.
func packagesName(stack string) string { return "Pulumi." + stack + ".packages" }

// PackagesFile returns the readable path of that file.
func (p *Project) PackagesFile(stack string) string {
	return filepath.Join(p.StackDir, packagesName(stack))
}

// packages reads the packages in a stack's images. They are empty if they were not written down.
func (p *Project) packages(stack string) (images.Packages, error) {
	data, err := fs.ReadFile(p.files, packagesName(stack))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read the packages of stack %q: %w", stack, err)
	}
	return images.ParsePackages(p.PackagesFile(stack), string(data))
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
