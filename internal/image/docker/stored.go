package docker

import (
	"context"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/containerd/errdefs"
	"github.com/distribution/reference"
	"github.com/moby/moby/api/pkg/authconfig"
	"github.com/moby/moby/api/types/registry"
	"github.com/moby/moby/client"
	"github.com/moby/moby/client/pkg/versions"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"devctl/api"
	"devctl/images"
	"devctl/internal/base/downloads"
	"devctl/internal/image/layers"
)

// usesContainerd reports whether Docker keeps its images in containerd. A name can then stand for images of several processors.
func (e *Engine) usesContainerd(ctx context.Context) (bool, error) {
	if known := e.containerd.Load(); known != nil {
		return *known, nil
	}
	info, err := e.API.Info(ctx, client.InfoOptions{})
	if err != nil {
		return false, err
	}
	uses := slices.Contains(info.Info.DriverStatus, [2]string{"driver-type", "io.containerd.snapshotter.v1"})
	e.containerd.Store(&uses)
	return uses, nil
}

// platform returns the nodes' platform for a request that accepts one since a version of Docker's API, or nil. Without it, the
// containerd store answers for this machine's processor.
func (e *Engine) platform(ctx context.Context, since string) *ocispec.Platform {
	if e.Architecture == "" {
		return nil
	}
	if engine, err := e.API.ServerVersion(ctx, client.ServerVersionOptions{}); err != nil || engine.Arch == e.Architecture || versions.LessThan(e.API.ClientVersion(), since) {
		return nil
	}
	return new(e.nodesPlatform())
}

// nodesPlatform returns the nodes' platform. It is empty for that of Docker.
func (e *Engine) nodesPlatform() ocispec.Platform {
	if e.Architecture == "" {
		return ocispec.Platform{}
	}
	return ocispec.Platform{OS: "linux", Architecture: e.Architecture}
}

func (e *Engine) pullOptions() client.ImagePullOptions {
	if e.Architecture == "" {
		return client.ImagePullOptions{}
	}
	return client.ImagePullOptions{Platforms: []ocispec.Platform{e.nodesPlatform()}}
}

// inspect describes an image on this machine. Its ID is empty if there is none, or only one for other processors.
func (e *Engine) inspect(ctx context.Context, ref string) (found client.ImageInspectResult, err error) {
	foreign := func() bool { return e.Architecture != "" && e.Architecture != found.Architecture }
	err = e.Call(ctx, fmt.Sprintf("look for image %q", ref), func(ctx context.Context) error {
		found, err = e.API.ImageInspect(ctx, ref)
		if id := found.ID; err == nil && foreign() {
			if platform := e.platform(ctx, "1.49"); platform != nil {
				found, err = e.API.ImageInspect(ctx, ref, client.ImageInspectWithPlatform(platform))
				found.ID = id
			}
		}
		if errdefs.IsNotFound(err) || err == nil && foreign() {
			found, err = client.ImageInspectResult{}, nil
		}
		return err
	})
	return found, err
}

// ImageID returns Docker's ID of an image on this machine. It is empty if there is none, or only one for other processors.
func (e *Engine) ImageID(ctx context.Context, ref string) (string, error) {
	name, err := e.NameInDocker(ctx, ref)
	if err != nil {
		return "", err
	}
	found, err := e.inspect(ctx, name)
	return found.ID, err
}

// ImagePorts returns the TCP ports that an image on this machine exposes, sorted.
func (e *Engine) ImagePorts(ctx context.Context, ref string) ([]int, error) {
	found, err := e.inspect(ctx, ref)
	return exposedPorts(found), err
}

func exposedPorts(found client.ImageInspectResult) []int {
	if found.Config == nil {
		return nil
	}
	return images.TCPPorts(maps.Keys(found.Config.ExposedPorts))
}

// ImageVolumes returns the folders that an image on this machine names with VOLUME, sorted.
func (e *Engine) ImageVolumes(ctx context.Context, ref string) ([]string, error) {
	found, err := e.inspect(ctx, ref)
	return declaredVolumes(found), err
}

func declaredVolumes(found client.ImageInspectResult) []string {
	if found.Config == nil {
		return nil
	}
	return slices.Sorted(maps.Keys(found.Config.Volumes))
}

// ImageCreated returns when an image on this machine was built. It fails if there is none.
func (e *Engine) ImageCreated(ctx context.Context, ref string) (time.Time, error) {
	name, err := e.NameInDocker(ctx, ref)
	if err != nil {
		return time.Time{}, err
	}
	found, err := e.inspect(ctx, name)
	if err != nil {
		return time.Time{}, err
	}
	return time.Parse(time.RFC3339Nano, found.Created)
}

// ImageProcess returns what an image on this machine runs.
func (e *Engine) ImageProcess(ctx context.Context, ref string) (images.Process, error) {
	found, err := e.inspect(ctx, ref)
	if found.Config == nil {
		return images.Process{}, err
	}
	return images.Process{Entrypoint: found.Config.Entrypoint, Command: found.Config.Cmd, Environment: found.Config.Env}, err
}

// StoredImage describes an image on this machine. Its ID is the same in both of Docker's image stores, and empty as for ImageID.
func (e *Engine) StoredImage(ctx context.Context, name string) (images.Stored, error) {
	found, err := e.inspect(ctx, name)
	if err != nil {
		return images.Stored{}, err
	}
	if found.ID == "" {
		other, err := e.For("").inspect(ctx, name)
		return images.Stored{Foreign: other.ID != ""}, err
	}
	stored := images.Stored{ID: found.ID, Digest: repoDigest(name, found.RepoDigests), Ports: exposedPorts(found), Volumes: declaredVolumes(found)}
	stored.Created, _ = time.Parse(time.RFC3339Nano, found.Created) // it is optional
	reading, cancel := context.WithTimeout(ctx, TransferTimeout)
	defer cancel()
	if stored.MaybeBuilt, err = e.usesContainerd(reading); stored.MaybeBuilt {
		stored.ID, err = e.configDigest(reading, name, found.RootFS.Layers)
	}
	return stored, e.Explain(ctx, fmt.Sprintf("read image %q", name), err)
}

// repoDigest returns the digest that an image has in the repository of a name, or "".
func repoDigest(name string, all []string) string {
	parsed, err := reference.ParseNormalizedNamed(name)
	if err != nil { // it is an ID
		return ""
	}
	for _, one := range all {
		if digest, found := strings.CutPrefix(one, reference.FamiliarName(parsed)+"@"); found {
			return digest
		}
	}
	return ""
}

// configDigest returns the digest of an image's config. The containerd store only reveals it when the image leaves.
func (e *Engine) configDigest(ctx context.Context, name string, digests []string) (string, error) {
	needless := map[string]bool{}
	for _, digest := range digests {
		needless[digest] = true
	}

	archive, err := e.ReadLayers(ctx, []string{name}, needless, io.Discard)
	if err != nil {
		return "", err
	}
	defer archive.Close()
	return "sha256:" + api.HashOf(string(archive.Images[0].Config)), nil
}

// archiveOf returns an archive of images for the nodes' processor.
func (e *Engine) archiveOf(ctx context.Context, refs ...string) (io.ReadCloser, error) {
	var options []client.ImageSaveOption
	if platform := e.platform(ctx, "1.48"); platform != nil {
		options = append(options, client.ImageSaveWithPlatforms(*platform))
	}
	saved, err := e.API.ImageSave(ctx, refs, options...)
	return saved, withIncompleteHint(err)
}

func withIncompleteHint(err error) error {
	if err != nil && missingContent.MatchString(err.Error()) {
		return fmt.Errorf("%w\n%s", err, layers.IncompleteHint)
	}
	return err
}

// missingContent matches the errors of the containerd store for an image that lacks a layer.
var missingContent = regexp.MustCompile(`content digest \S+ not found|no suitable export target|does not provide any platform`)

// Pull downloads an image. login is USER:PASSWORD. Without it, Docker's own program pulls, because it has the logins of its user.
func (e *Engine) Pull(ctx context.Context, ref, login string) error {
	action := fmt.Sprintf("pull image %q", ref)
	if err := downloads.CheckImage(ref); err != nil {
		return fmt.Errorf("%s: %w", action, err)
	}
	if login == "" {
		return e.Explain(ctx, action, runDocker(ctx, e.environ(), "pull", "--quiet", ref))
	}
	return e.Explain(ctx, action, e.pullAs(ctx, ref, login))
}

// pullAs sends the login in a request to Docker's engine, so it is in no file and no argument.
func (e *Engine) pullAs(ctx context.Context, ref, login string) error {
	name, err := reference.ParseNormalizedNamed(ref)
	if err != nil {
		return err
	}
	options := e.pullOptions()
	user, password, _ := strings.Cut(login, ":")
	options.RegistryAuth, err = authconfig.Encode(registry.AuthConfig{Username: user, Password: password, ServerAddress: reference.Domain(name)})
	if err != nil {
		return err
	}
	progress, err := e.API.ImagePull(ctx, ref, options)
	if err != nil {
		return err
	}
	return awaitEnd(progress)
}

// awaitEnd reads Docker's messages about a transfer, and returns its error.
func awaitEnd(progress io.ReadCloser) error {
	defer progress.Close()
	_, err := drain(progress)
	return err
}
