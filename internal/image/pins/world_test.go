package pins

import (
	"archive/tar"
	"bytes"
	"crypto/rand"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"

	"devctl/api"
	"devctl/images"
	"devctl/internal/clouds/localcloud"
	"devctl/internal/image/layers"
	"devctl/internal/image/registry"
	"devctl/internal/image/registry/registrytest"
)

// world is a real registry, the Docker that DOCKER_HOST names, and the deployment of one service with a volume.
type world struct {
	*testing.T
	Chooser // each deployment gets a copy
	engine  *localcloud.Cloud
	service api.Service // its name is in those of all images of the test
	tag     string      // in the registry
	stop    func()      // stops the registry
	warned  string
	wrap    func(Store) Store // may be nil
}

func newWorld(t *testing.T) *world {
	t.Parallel()
	engine, err := localcloud.Connect()
	w := &world{T: t, engine: engine, Architecture: runtime.GOARCH}
	w.check(err)
	w.service = api.Service{Name: "pins" + strings.ToLower(rand.Text()), Volumes: []api.Volume{{Name: "data"}}}
	w.tag, w.stop = registrytest.Start(t)
	w.tag += "/" + w.service.Name + ":17"
	t.Cleanup(func() { w.forget(); engine.Close() })
	return w
}

func (w *world) check(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

func (w *world) push(version string) { registrytest.Push(w.T, w.tag, version) }

func (w *world) docker(args ...string) string {
	w.Helper()
	out, err := exec.Command("docker", args...).CombinedOutput()
	if err != nil {
		w.Fatalf("docker %q: %v: %s", args, err, out)
	}
	return strings.TrimSpace(string(out))
}

// forget removes the test's images from Docker, which then is like that of a new colleague.
func (w *world) forget() {
	for _, pattern := range []string{images.ServicesRepository + w.service.Name + "*", "*/" + w.service.Name} {
		if ids := strings.Fields(w.docker("images", "--quiet", "--filter=reference="+pattern)); len(ids) > 0 {
			_ = exec.Command("docker", append([]string{"rmi", "--force"}, ids...)...).Run() // it complains about repeated IDs
		}
	}
}

// checkout returns a build in a new folder, with the modes that Git gives under a umask.
func (w *world) checkout(umask os.FileMode, dockerfile string) images.Service {
	dir := w.TempDir()
	w.check(os.Mkdir(filepath.Join(dir, "app"), 0o700))
	for name, mode := range map[string]os.FileMode{"app": 0o777, "app/run": 0o777, "app/page": 0o666} {
		if name != "app" {
			w.check(os.WriteFile(filepath.Join(dir, name), []byte("text"), 0o600))
		}
		w.check(os.Chmod(filepath.Join(dir, name), mode&^umask))
	}
	return images.Service{Build: &images.Build{Context: dir, Inline: dockerfile}}
}

// buildByHand builds an image that no registry has.
func (w *world) buildByHand(tag, version string) {
	dir := w.TempDir()
	w.check(os.WriteFile(filepath.Join(dir, "version"), []byte(version+" "+w.Architecture), 0o600))
	w.check(os.WriteFile(filepath.Join(dir, "Dockerfile"), []byte("FROM scratch\nCOPY version /\n"), 0o600))
	w.docker("build", "--quiet", "--no-cache", "--tag="+tag, dir)
}

func (w *world) try(source images.Service, pull bool) (images.Service, error) {
	c, s := w.Chooser, w.service
	w.engine.Architecture, c.Pull = w.Architecture, pull
	c.Store = struct {
		*localcloud.Cloud
		*registry.Client
	}{w.engine, &registry.Client{}}
	if w.wrap != nil {
		c.Store = w.wrap(c.Store)
	}
	source.Stack, source.Name = "test", s.Name
	err := c.Choose(w.Context(), s, &source)
	if s.Image, s.Origin = source.Ref, source.Origin; err == nil {
		w.Running, w.warned = []api.Service{s}, strings.Join(c.Warnings, " ")
	}
	return source, err
}

// gets deploys the service, and checks the version in the archive for the nodes. It returns the modes of the image's files.
func (w *world) gets(source images.Service, pull bool, version string) map[string]string {
	w.Helper()
	source, err := w.try(source, pull)
	w.check(err)
	w.check(w.engine.MakeImage(w.Context(), source, func(string) {}))
	read, err := w.engine.ReadLayers(w.Context(), []string{source.Ref}, nil, io.Discard)
	w.check(err)
	defer read.Close()
	var archive bytes.Buffer
	w.check(layers.Join(&archive, read.Images, nil, func(digest string) (*io.SectionReader, error) { return read.Layer(digest), nil }))
	image, err := tarball.Image(func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(archive.Bytes())), nil }, nil)
	w.check(err)
	all := mutate.Extract(image)
	defer all.Close()
	modes, got := map[string]string{}, []byte{}
	for files := tar.NewReader(all); ; {
		header, err := files.Next()
		if err == io.EOF {
			break
		}
		w.check(err)
		if modes[header.Name] = fmt.Sprintf("%o", header.Mode&0o777); header.Name == "version" {
			got, err = io.ReadAll(files)
			w.check(err)
		}
	}
	if want := version + " " + w.Architecture; string(got) != want {
		w.Errorf("the nodes get version %q, want %q", got, want)
	}
	return modes
}

// keeps deploys the service, and checks that its image stays.
func (w *world) keeps(source images.Service, pull bool) {
	w.Helper()
	before := w.Running[0].Image
	if now, err := w.try(source, pull); err != nil || now.Ref != before {
		w.Errorf("image %s became %s: %v", before, now.Ref, err)
	}
}

// released lets the service run as devctl 0.1 deployed it, with an image named after a hash.
func (w *world) released(hash string) {
	w.Running = []api.Service{w.service}
	w.Running[0].Image = images.ServiceRef(w.service.Name, hash)
}

func (w *world) wantNewer(count, unknown int) {
	w.Helper()
	if newer, unknowns := FindNewer(w.Context(), &registry.Client{}, w.Architecture, w.Running, nil); len(newer) != count || len(unknowns) != unknown {
		w.Errorf("newer are %+v, and unknown %q; want %d and %d", newer, unknowns, count, unknown)
	}
}

func (w *world) wantWarning(part string) {
	w.Helper()
	if !strings.Contains(w.warned, part) || part == "" && w.warned != "" {
		w.Errorf("the warning is %q, want %q", w.warned, part)
	}
}
