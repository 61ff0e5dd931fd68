package clitest

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"

	"devctl/api"
	"devctl/images"
	"devctl/internal/image/dockerfile"
	"devctl/internal/image/layers"
	"devctl/internal/image/registry"
	"devctl/internal/ops/serviceimages"
	"devctl/internal/planner"
)

// DeployFile deploys a Compose file. The cluster then runs it.
func (w *World) DeployFile(text string) {
	w.T.Helper()
	w.Write("stacks/team.yaml", text)
	c := w.Cluster
	c.Statuses = []api.Status{Status()}
	c.OnDeploy = func() {
		c.Desired, c.Assigned = &c.Deploys[len(c.Deploys)-1].Deployment, nil
		for _, op := range planner.Assignments(api.Target{Deployment: *c.Desired}, nil) {
			c.Assigned = append(c.Assigned, op.Assignment)
		}
	}
	w.Run("deploy").Want(w.T, 0)
}

// WantWords checks that a text contains the parts. It ignores spaces and line breaks.
func WantWords(t *testing.T, text string, parts ...string) {
	t.Helper()
	packed := strings.NewReplacer(" ", "", "\n", "").Replace
	for _, part := range parts {
		if !strings.Contains(packed(text), packed(part)) {
			t.Errorf("%q is missing:\n%s", part, text)
		}
	}
}

const TeamFile = `services:
  web:
    build: ./web
    environment: {TOKEN: "${TOKEN}"}
    ports: ["8080:80"]
  store: {image: "store:1"}
`

// WithServices returns a world whose stack has its own services, and the images of its machine.
func WithServices(t *testing.T) (*World, *FakeImages) {
	w := NewWorld(t)
	w.Write("stacks/Pulumi.local.yaml", LocalSpec+"  devctl:services: [team.yaml]\n")
	w.Write("stacks/team.yaml", TeamFile)
	w.Write("stacks/web/Dockerfile", "FROM scratch\n")
	w.Fake.Environ = func() []string { return []string{"TOKEN=geheim"} }
	store := &FakeImages{Ids: map[string]string{}}
	w.Fake.ImageStore = func(string) (serviceimages.Store, error) { return store, nil }
	return w, store
}

// FakeImages has the images in ids, and can pull all others.
type FakeImages struct {
	Ids      map[string]string
	Exposed  []int // by all images
	Pulled   []string
	Provided []images.Service
	Leased   []string // until Close
	Saved    []string
	Built    []string
	Packages map[string]string // dpkg's lists, by image
	// NoEmulator is the answer of CheckEmulator.
	NoEmulator error
}

func (f *FakeImages) ImageID(_ context.Context, ref string) (string, error) { return f.Ids[ref], nil }

func (f *FakeImages) LeaseImages(_ context.Context, refs []string) error {
	f.Leased = refs
	return nil
}

func (f *FakeImages) Close() error {
	f.Leased = nil
	return nil
}

func (f *FakeImages) Pull(_ context.Context, ref, _ string) error {
	f.Pulled, f.Ids[ref] = append(f.Pulled, ref), "sha256:0123456789abcdef"
	return nil
}

func (f *FakeImages) StoredImage(_ context.Context, name string) (images.Stored, error) {
	return images.Stored{ID: f.Ids[name], Digest: f.Ids[name], Ports: f.Exposed}, nil
}

// Resolve only asks the registries of tests.
func (*FakeImages) Resolve(ctx context.Context, image, login, architecture string) (api.Pin, error) {
	if !strings.HasPrefix(image, "127.0.0.1:") {
		return api.Pin{}, errors.New("only Docker reaches the registry")
	}
	return new(registry.Client).Resolve(ctx, image, login, architecture)
}

// ImageCheck finds no check.
func (*FakeImages) ImageCheck(context.Context, string) (*api.HealthCheck, error) { return nil, nil }

func (*FakeImages) ImageProcess(context.Context, string) (images.Process, error) {
	return images.Process{}, nil
}

func (f *FakeImages) ImagePorts(context.Context, string) ([]int, error) { return f.Exposed, nil }

// Builder describes a current Docker.
func (*FakeImages) Builder(context.Context) (dockerfile.Builder, error) {
	return dockerfile.Builder{BuildKit: true}, nil
}

func (f *FakeImages) CheckEmulator(context.Context) error { return f.NoEmulator }

// ImageVolumes returns none.
func (f *FakeImages) ImageVolumes(context.Context, string) ([]string, error) { return nil, nil }

func (f *FakeImages) MakeImage(_ context.Context, image images.Service, _ func(string)) error {
	f.Built, f.Ids[image.Ref] = append(f.Built, image.Ref), "sha256:fedcba9876543210"
	return nil
}

func (f *FakeImages) BuildImages(_ context.Context, base images.Image, others []images.Image, _ func(string)) error {
	for _, image := range append([]images.Image{base}, others...) {
		f.Built = append(f.Built, image.Name)
	}
	return nil
}

func (f *FakeImages) PackageList(_ context.Context, _, ref string) ([]byte, error) {
	return []byte(f.Packages[ref]), nil
}

func (f *FakeImages) ImageLayers(context.Context, string) ([]string, error) { return nil, nil }

func (f *FakeImages) ReadLayers(_ context.Context, refs []string, _ map[string]bool, _ io.Writer) (*layers.Archive, error) {
	f.Saved = append(f.Saved, refs...)
	archive := layers.NewArchive()
	archive.Images = []layers.Image{{Names: refs, Config: []byte(`{"rootfs": {"diff_ids": []}}`)}}
	return archive, nil
}

func (f *FakeImages) ProvideServices(_ context.Context, _ string, _ *images.Set, wanted []images.Service, _ func() ([]string, error), _ func(string)) error {
	f.Provided = wanted
	return nil
}
