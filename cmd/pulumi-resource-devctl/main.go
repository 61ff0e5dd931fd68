// Command pulumi-resource-devctl is devctl's provider as a Pulumi plugin. It provides certificates, passwords and image
// bundles for cloud stacks if you run `pulumi preview` and `pulumi up` yourself (see docs/guides/pulumi.md). devctl itself
// does not need this plugin.
package main

import (
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"devctl/api"
	"devctl/images"
	"devctl/internal/base/arch"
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
	bin := host.MachineDir(filepath.Dir(self), arch.AMD64)
	set, err := images.Load(os.DirFS(bin), nil)
	if err != nil {
		return fmt.Errorf("load programs from %s: %w; run `make build`", bin, err)
	}
	sets, refs, err := ofProject(set)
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
	return provider.Main(ctx, provider.Options{Images: set, Bundles: &bundle.Store{
		Dir: filepath.Join(cache, "devctl", "bundles"), Images: refs,
		Buckets: func(ctx context.Context, cloud api.Platform, region string) (bundle.Client, error) {
			return clouds.Buckets(ctx, cloud, region, accessKey)
		},
		Save: func(ctx context.Context, image string, w io.Writer, log func(string)) error {
			return docker.For(arch.AMD64).SaveService(ctx, sets[image], image, w, log)
		},
	}})
}

// ofProject returns the images of all stacks in the project, by reference. Each stack can have its own versions of Debian
// packages. Pulumi starts plugins in the project's folder, and does not name the stack.
func ofProject(set *images.Set) (sets map[string]*images.Set, refs []string, err error) {
	project, err := stacks.FindProject(".")
	if err != nil {
		return nil, nil, err
	}
	names, err := project.Stacks()
	if err != nil {
		return nil, nil, err
	}
	sets = map[string]*images.Set{}
	for _, name := range names {
		if spec, err := project.Load(name); err == nil { // Pulumi reports errors in the spec that it uses
			own, err := spec.Images(set)
			if err != nil {
				return nil, nil, err
			}
			for _, ref := range own.Refs() {
				sets[ref] = own
			}
		}
	}
	return sets, slices.Sorted(maps.Keys(sets)), nil
}

// accessKey returns the value of a key from the same variables as Pulumi's providers.
func accessKey(_ context.Context, key driver.Key) (id, secret string, err error) {
	id, secret = os.Getenv(key.ID.Env), os.Getenv(key.Secret.Env)
	if id == "" || secret == "" {
		return "", "", fmt.Errorf("set %s and %s", key.ID.Env, key.Secret.Env)
	}
	return id, secret, nil
}
