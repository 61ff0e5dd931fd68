package provider

import (
	"context"
	"errors"
	"io"

	"devctl/api"
	"devctl/images"
	"devctl/internal/clouds/localcloud"
	"devctl/internal/image/bundle"
)

// docker is the part of the local cloud that the resources use: *localcloud.Cloud, or Paper.
type docker interface {
	EnsureArtifacts(ctx context.Context, set *images.Set, log func(string)) error
	HasArtifacts(ctx context.Context, nodeImage, store string) (bool, error)
	CheckNew(ctx context.Context, stack, cidr string) error
	EnsureNetwork(ctx context.Context, stack, cidr string) error
	FindNetwork(ctx context.Context, stack string) (cidr string, err error)
	RemoveNetwork(ctx context.Context, stack string) error
	Want(g localcloud.Group)
	Converge(ctx context.Context, g localcloud.Group, formed bool, log func(string)) ([]localcloud.Node, error)
	Nodes(ctx context.Context, stack string, role api.Role) ([]localcloud.Node, error)
	RemoveGroup(ctx context.Context, stack string, role api.Role, log func(string)) error
}

var (
	_ docker = (*localcloud.Cloud)(nil)
	_ docker = Paper{}
)

// Paper is a simulated local cloud with simulated buckets. It creates nothing, and every resource is ready at once.
// Offline previews use it to compare with a spec instead of real resources.
type Paper struct{}

// EnsureArtifacts does nothing.
func (Paper) EnsureArtifacts(context.Context, *images.Set, func(string)) error { return nil }

// CheckNew does nothing.
func (Paper) CheckNew(context.Context, string, string) error { return nil }

// EnsureNetwork does nothing.
func (Paper) EnsureNetwork(context.Context, string, string) error { return nil }

// Want does nothing.
func (Paper) Want(localcloud.Group) {}

// RemoveNetwork does nothing.
func (Paper) RemoveNetwork(context.Context, string) error { return nil }

// RemoveGroup does nothing.
func (Paper) RemoveGroup(context.Context, string, api.Role, func(string)) error { return nil }

// Converge returns the machines that the group would have.
func (Paper) Converge(_ context.Context, g localcloud.Group, _ bool, _ func(string)) ([]localcloud.Node, error) {
	var nodes []localcloud.Node
	for _, node := range g.Nodes {
		nodes = append(nodes, localcloud.Node{Name: node.Name, Fingerprint: g.Fingerprint(node), Running: true, Ready: true})
	}
	return nodes, nil
}

var errPaper = errors.New("not available: this run only uses the saved state")

// HasArtifacts always fails, because Paper has no resources.
func (Paper) HasArtifacts(context.Context, string, string) (bool, error) { return false, errPaper }

// FindNetwork always fails, because Paper has no resources.
func (Paper) FindNetwork(context.Context, string) (string, error) { return "", errPaper }

// Nodes always fails, because Paper has no resources.
func (Paper) Nodes(context.Context, string, api.Role) ([]localcloud.Node, error) {
	return nil, errPaper
}

// Check accepts each image.
func (Paper) Check(context.Context, bundle.Location, string) error { return nil }

// Upload does nothing.
func (Paper) Upload(context.Context, bundle.Location, string, func(string)) error { return nil }

// PutFile does nothing.
func (Paper) PutFile(context.Context, bundle.Location, func(io.Writer) error) error { return nil }

// DeleteFile does nothing.
func (Paper) DeleteFile(context.Context, bundle.Location) error { return nil }

// Exists always fails, because Paper has no resources.
func (Paper) Exists(context.Context, bundle.Location) (bool, error) { return false, errPaper }
