// Package provider is devctl's own Pulumi provider, served in this process. Module pki has certificates and passwords
// for all clouds. Module local has the networks, images and node groups of local stacks. Modules aws and digitalocean
// have the image bundles and the downloads of snippets in cloud buckets.
//
// This package only handles inputs, state and differences. The packages pki, localcloud and bundle do the work.
package provider

import (
	"context"
	"fmt"

	p "github.com/pulumi/pulumi-go-provider"
	"github.com/pulumi/pulumi-go-provider/infer"

	"devctl/api"
	"devctl/api/facts"
	"devctl/images"
	"devctl/internal/engine/plugin"
)

// Name is the provider's package name in type tokens: devctl:local:Network.
const Name = "devctl"

// schemaVersion is the version of the resources' schema. It is not devctl's version, because Pulumi requires semantic
// versions and a devctl build may be named after a commit.
const schemaVersion = "1.0.0"

// Options are what the resources need.
type Options struct {
	// Cloud manages the resources of module local: a *localcloud.Cloud, or Paper. Without it, the module does not
	// exist.
	Cloud docker
	// Images are the images that the resource Image provides.
	Images *images.Set
	// Bundles manage the resources in the clouds' modules. Without them, these resources do not exist.
	Bundles Bundles
	// Servers manage the resource of module servers. Without them, it does not exist.
	Servers Servers
}

// New returns the provider.
func New(o Options) (p.Provider, error) {
	resources := []infer.InferredResource{infer.Resource(authority{}), infer.Resource(password{})}
	if o.Cloud != nil {
		resources = append(resources, infer.Resource(network{o.Cloud}), infer.Resource(image{o.Cloud, o.Images}),
			infer.Resource(nodeGroup{o.Cloud}))
	}
	if o.Servers != nil {
		resources = append(resources, infer.Resource(serverGroup{o.Servers}))
	}
	if o.Bundles != nil {
		for _, cloud := range facts.Names() {
			resources = append(resources, infer.Resource(&imageBundle{o.Bundles, api.Platform(cloud)}),
				infer.Resource(&download{o.Bundles, api.Platform(cloud)}))
		}
	}
	provider, err := infer.NewProviderBuilder().WithNamespace(Name).WithResources(resources...).Build()
	if err != nil {
		return p.Provider{}, fmt.Errorf("build provider %s: %w", Name, err)
	}
	return provider, nil
}

// Serve serves the provider on a port of 127.0.0.1 until ctx ends, see plugin.Serve. If the engine is interrupted,
// current work finishes (see localcloud.Cloud.Stop).
func Serve(ctx context.Context, o Options) (port int, done <-chan struct{}, err error) {
	provider, err := New(o)
	if err != nil {
		return 0, nil, err
	}
	return plugin.Serve(ctx, Name, schemaVersion, provider)
}

// Main runs the provider as a Pulumi plugin. It writes its port to stdout and serves until Pulumi stops it.
func Main(ctx context.Context, o Options) error {
	provider, err := New(o)
	if err != nil {
		return err
	}
	return p.RunProvider(ctx, Name, schemaVersion, provider)
}

// reporter returns a function that reports the progress of a resource.
func reporter(ctx context.Context) func(string) {
	logger := p.GetLogger(ctx)
	return func(line string) { logger.Info(line) }
}

// changed returns the difference of an input that can be updated.
func changed() p.PropertyDiff { return p.PropertyDiff{Kind: p.Update, InputDiff: true} }

// replaced returns the difference of an input that requires a new resource.
func replaced() p.PropertyDiff { return p.PropertyDiff{Kind: p.UpdateReplace, InputDiff: true} }

// differences are those of one resource, by property.
type differences map[string]p.PropertyDiff

func (d differences) note(property string, differs bool, difference p.PropertyDiff) {
	if differs {
		d[property] = difference
	}
}
