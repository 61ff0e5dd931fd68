package serviceimages

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"devctl/api"
	"devctl/images"
	"devctl/internal/clouds/localcloud"
	"devctl/internal/image/docker"
	"devctl/internal/image/pins"
	"devctl/internal/image/registry"
	"devctl/internal/ops/compose"
	"devctl/stacks"
)

// project takes a Compose file to images in the real Docker.
type project struct {
	t       *testing.T
	dir     string
	spec    *stacks.Spec
	running api.Deployment
}

func newProject(t *testing.T, files map[string]string) *project {
	t.Parallel()
	p := &project{t: t, dir: t.TempDir()}
	p.spec = &stacks.Spec{
		Stack: "builds" + strings.ToLower(rand.Text()[:8]), Provider: stacks.ProviderLocal,
		Services: []string{filepath.Join(p.dir, "compose.yaml")},
		Network:  stacks.Network{CIDR: "198.18.0.0/24", Zones: []string{"a"}},
	}
	for name, text := range files {
		p.write(name, text)
	}
	t.Cleanup(func() { p.must(docker.ReleaseImages(context.Background(), p.spec.Stack, nil)) })
	return p
}

func (p *project) must(err error) {
	p.t.Helper()
	if err != nil {
		p.t.Fatal(err)
	}
}

func (p *project) write(name, text string) {
	path := filepath.Join(p.dir, name)
	p.must(os.MkdirAll(filepath.Dir(path), 0o755))
	p.must(os.WriteFile(path, []byte(text), 0o644))
}

// try builds the images as a deployment does, and returns what the user reads.
func (p *project) try() (output string, _ error) {
	ctx := p.t.Context()
	engine, err := localcloud.Connect()
	p.must(err)
	defer engine.Close()
	store := struct {
		*localcloud.Cloud
		*registry.Client
	}{engine, &registry.Client{}}
	found, err := compose.Load(p.spec, nil, &compose.Vault{})
	if err != nil {
		return "", err
	}
	chooser := pins.Chooser{Store: store, Architecture: runtime.GOARCH, Running: p.running.Services}
	var services []api.Service
	var sources []images.Service
	for _, s := range found {
		s.Source.Stack, s.Source.Name = p.spec.Stack, s.Name
		if err := chooser.Choose(ctx, s.Service, &s.Source); err != nil {
			return "", err
		}
		s.Image, s.Origin = s.Source.Ref, s.Source.Origin
		services, sources = append(services, s.Service), append(sources, s.Source)
	}
	build := func(image images.Service) error {
		return store.MakeImage(ctx, image, func(line string) { output += line + "\n" })
	}
	notes, err := Inheritance{Spec: p.spec, Running: &p.running, Store: store, Build: build}.Apply(ctx, services, sources)
	p.running.Services = services
	return output + strings.Join(notes, "\n"), err
}

func (p *project) deploy() string {
	p.t.Helper()
	output, err := p.try()
	p.must(err)
	return output
}

// read returns a file in the image of a service, or "" if there is none.
func (p *project) read(service, file string) string {
	const script = `id=$(docker create "$0" none) && { docker cp "$id:$1" - | tar -xO; docker rm "$id" >&2; }`
	text, err := exec.Command("sh", "-c", script, p.running.Service(service).Image, file).Output()
	p.must(err)
	return string(text)
}

func TestBuildsUseEachOther(t *testing.T) {
	p := newProject(t, map[string]string{
		"compose.yaml": `name: shop
services:
  assets:
    build:
      context: assets
      additional_contexts: {base: "service:the_base", Root: ., alias: "docker-image://shop-jobs"}
  jobs: {build: app}
  site: {build: app, image: localhost/shop-app}
  the_base: {build: base, profiles: [build]}`,
		"assets/Dockerfile": "FROM scratch AS base\nFROM base\nCOPY --from=localhost/shop-app:latest /page /app\n" +
			"COPY --from=alias /page /alias\nCOPY --from=Root shared/logo /",
		"app/Dockerfile": "FROM scratch\nCOPY page /", "base/Dockerfile": "FROM scratch\nCOPY font /",
		"app/page": rand.Text(), "base/font": "old", "shared/logo": "old",
	})
	if output := p.deploy(); strings.Count(output, "site") != 1 || !strings.Contains(output, "image of jobs, site: built") {
		t.Errorf("a shared build prints\n%s", output)
	}
	p.write("shared/unused", "new")
	if output := p.deploy(); output != "" {
		t.Errorf("a file that no build reads causes\n%s", output)
	}
	for source, copies := range map[string]string{"app/page": "/app /alias", "base/font": "/font", "shared/logo": "/logo"} {
		p.write(source, "new")
		p.deploy()
		for file := range strings.FieldsSeq(copies) {
			if got := p.read("assets", file); got != "new" {
				t.Errorf("after a change of %s, %s has %q", source, file, got)
			}
		}
	}
	p.write("app/Dockerfile", "FROM shop-assets")
	if _, err := p.try(); !strings.Contains(fmt.Sprint(err), "assets needs that of jobs, site needs that of assets") {
		t.Errorf("builds that need each other: %v", err)
	}
}

func TestSecretFileStaysOutOfImages(t *testing.T) {
	p := newProject(t, map[string]string{
		"compose.yaml": "services: {keyed: {build: {context: ., secrets: [key]}}, plain: {build: .}}\nsecrets: {key: {file: key}}",
		"Dockerfile":   "FROM scratch\nCOPY . /", "key": "secret", "page": "public",
	})
	p.deploy()
	for _, service := range []string{"keyed", "plain"} {
		if got := p.read(service, "/page") + p.read(service, "/key"); got != "public" {
			t.Errorf("the image of %s has %q", service, got)
		}
	}
	p.must(os.Remove(filepath.Join(p.dir, "key")))
	if output := p.deploy(); output != "" {
		t.Errorf("a checkout without the secret causes\n%s", output)
	}
	p.write("page", "changed")
	if _, err := p.try(); !strings.Contains(fmt.Sprint(err), "build the image of keyed: read the secret key: ") {
		t.Errorf("a build without the secret: %v", err)
	}
}
