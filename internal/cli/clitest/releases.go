package clitest

import (
	"context"

	"devctl/internal/ops/updates"
)

// Releases stands in for the servers of Debian and Fedora. The zero value knows no newer version.
type Releases struct {
	Fedora updates.CoreOS
	Err    error
}

func (r Releases) Packages(context.Context, string, string) (map[string]string, error) {
	return nil, r.Err
}

func (r Releases) CoreOS(context.Context, string) (updates.CoreOS, error) { return r.Fedora, r.Err }
