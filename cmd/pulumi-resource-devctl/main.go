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

	all := stores{}
	for _, architecture := range arch.All() {
		sets := sources[architecture]
		all[architecture] = &bundle.Store{
			Dir:    filepath.Join(cache, "devctl", "bundles"),
			Images: slices.Sorted(maps.Keys(sets)),
			Buckets: func(ctx context.Context, cloud api.Platform, region string) (bundle.Client, error) {
				return clouds.Buckets(ctx, cloud, region, accessKey)
			},
			Save: func(ctx context.Context, image string, w io.Writer, log func(string)) error {
				return docker.For(architecture).SaveService(ctx, sets[image], image, w, log)
			},
			CheckSave: func(ctx context.Context, image string) error {
				if sets[image] == nil { // the upload names that mistake
					return nil
				}
				return docker.For(architecture).CheckBuildable(ctx, sets[image], []string{image})
			},
		}
	}
	return provider.Main(ctx, provider.Options{Bundles: all})
}

// stores has a store for each architecture, because an image has the same reference for all of them.
type stores map[string]*bundle.Store

func (s stores) of(at bundle.Location) *bundle.Store {
	return s[cmp.Or(arch.Parse(at.Architecture), arch.AMD64)]
}

func (s stores) Check(ctx context.Context, at bundle.Location, image string) error {
	return s.of(at).Check(ctx, at, image)
}

func (s stores) Upload(ctx context.Context, at bundle.Location, image string, log func(string)) error {
	return s.of(at).Upload(ctx, at, image, log)
}

func (s stores) Exists(ctx context.Context, at bundle.Location) (bool, error) {
	return s[arch.AMD64].Exists(ctx, at) // it only asks the bucket
}

func (s stores) PutFile(ctx context.Context, at bundle.Location, fill func(io.Writer) error) error {
	return s.of(at).PutFile(ctx, at, fill)
}

func (s stores) DeleteFile(ctx context.Context, at bundle.Location) error {
	return s.of(at).DeleteFile(ctx, at)
}

// setsByImage has the set that an image is built from, by its reference.
type setsByImage map[string]*images.Set

// imagesOfProject returns the images of all cloud stacks in the project, by architecture. Pulumi starts plugins in the
// project's folder, and does not name the stack.
func imagesOfProject(bin string) (map[string]setsByImage, error) {
	project, err := stacks.FindProject(".")
	if err != nil {
		return nil, err
	}
	names, err := project.Stacks()
	if err != nil {
		return nil, err
	}

	// The program reports the mistakes of its stack. Those of other stacks must not stop it.
	sources := map[string]setsByImage{arch.AMD64: {}, arch.ARM64: {}}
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
			sources[spec.NodeArchitecture()][ref] = set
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
