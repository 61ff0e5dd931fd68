// Command pulumi-resource-devctl is devctl's provider as a Pulumi plugin. It provides certificates, passwords and image
// bundles for cloud stacks if you run `pulumi preview` and `pulumi up` yourself (see docs/guides/pulumi.md). devctl itself
// does not need this plugin.
package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"devctl/api"
	"devctl/images"
	"devctl/internal/clouds"
	"devctl/internal/clouds/driver"
	"devctl/internal/clouds/localcloud"
	"devctl/internal/clouds/provider"
	"devctl/internal/image/bundle"
	"devctl/internal/ops/host"
	"devctl/stacks"
)

func main() {
	if err := serve(context.Background()); err != nil {
		fmt.Fprintln(os.Stderr, "pulumi-resource-devctl:", err)
		os.Exit(1)
	}
}

// serve serves the provider. It uses the files next to this program.
func serve(ctx context.Context) error {
	self, err := os.Executable()
	if err != nil {
		return fmt.Errorf("find the folder of this program: %w", err)
	}
	sources, err := imagesOfProject(cmp.Or(os.Getenv("DEVCTL_BIN_DIR"), filepath.Dir(self)))
	if err != nil {
		return err
	}

	cache, err := os.UserCacheDir()
	if err != nil {
		return fmt.Errorf("find a folder for image bundles: %w", err)
	}
	docker, err := localcloud.Connect()
	if err != nil {
		return err
	}
	defer func() { _ = docker.Close() }()

	return provider.Main(ctx, provider.Options{Bundles: &bundle.Store{
		Dir:    filepath.Join(cache, "devctl", "bundles"),
		Images: slices.Sorted(maps.Keys(sources)),
		Buckets: func(ctx context.Context, cloud api.Platform, region string) (bundle.Client, error) {
			return clouds.Buckets(ctx, cloud, region, accessKey)
		},
		Save: func(ctx context.Context, image string, w io.Writer, log func(string)) error {
			from := sources[image]
			return docker.For(from.architecture).SaveService(ctx, from.set, image, w, log)
		},
	}})
}

// source is what an image is built from.
type source struct {
	set          *images.Set
	architecture string
}

// imagesOfProject returns the images of all cloud stacks in the project, by reference. Pulumi starts plugins in the
// project's folder, and does not name the stack.
func imagesOfProject(bin string) (map[string]source, error) {
	project, err := stacks.FindProject(".")
	if err != nil {
		return nil, err
	}
	names, err := project.Stacks()
	if err != nil {
		return nil, err
	}

	// The program reports the mistakes of its stack. Those of other stacks must not stop it.
	sources := map[string]source{}
	for _, name := range names {
		spec, err := project.Load(name)
		if err != nil || !spec.Facts().Rented {
			continue
		}
		set, err := host.LoadForPulumi(bin, spec)
		if err != nil {
			continue
		}
		for _, ref := range set.Refs() {
			sources[ref] = source{set: set, architecture: spec.NodeArchitecture()}
		}
	}
	return sources, nil
}

// accessKey returns the value of a key from the same variables as Pulumi's providers.
func accessKey(_ context.Context, key driver.Key) (id, secret string, err error) {
	id, secret = os.Getenv(key.ID.Env), os.Getenv(key.Secret.Env)
	if id == "" || secret == "" {
		return "", "", fmt.Errorf("set %s and %s", key.ID.Env, key.Secret.Env)
	}
	return id, secret, nil
}
