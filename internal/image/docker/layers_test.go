package docker

import (
	"compress/gzip"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/random"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/client"

	"devctl/api"
	"devctl/images"
	"devctl/internal/image/layers"
	"devctl/test/poll"
	"devctl/test/program"
	"devctl/test/size"
)

type byteCount struct{ atomic.Int64 }

func (n *byteCount) Write(p []byte) (int, error) {
	n.Add(int64(len(p)))
	return len(p), nil
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestOnlyNewLayersLeaveDocker(t *testing.T) {
	t.Parallel()
	e := connect(t)
	defer e.Close()
	testReadLayers(t, e)
	testPulledImage(t, e)
}

// TestOnlyNewLayersLeaveAnotherMachine uses Debian 13's Docker with each image store. It has its own loopback address, as in
// a virtual machine.
func TestOnlyNewLayersLeaveAnotherMachine(t *testing.T) {
	size.Long(t, "it installs and starts another Docker")
	t.Parallel()
	host := connect(t)
	ref := dockerdImage(t, host)

	for name, containerd := range map[string]bool{"classic": false, "containerd": true} {
		t.Run(name, func(t *testing.T) {
			e := startDockerd(t, host, ref, containerd)
			if uses, err := e.usesContainerd(t.Context()); err != nil || uses != containerd {
				t.Fatalf("it uses containerd: %v, %v", uses, err)
			}

			testReadLayers(t, e)
			testPulledImage(t, e)
			testWithoutTunnel(t, e.For(""))

			check(t, e.Close())
			poll.Until(t, "the tunnel is gone", func() error {
				left, err := e.API.ContainerList(t.Context(), client.ContainerListOptions{All: true})
				if len(left.Items) > 0 {
					return fmt.Errorf("%d containers are left", len(left.Items))
				}
				return err
			})
		})
	}
}

// testReadLayers deploys versions of an image whose two lower layers are large.
func testReadLayers(t *testing.T, e *Engine) {
	const large, small = 2 << 20, 64 << 10
	repository := images.ServicesRepository + "lclayers"
	defer func() { check(t, e.RemoveImages(t.Context(), repository+"*")) }()

	dir := t.TempDir()
	noise := rand.NewChaCha8([32]byte{})
	for _, name := range []string{"base", "libraries"} {
		content := make([]byte, large)
		_, _ = noise.Read(content)
		check(t, os.WriteFile(filepath.Join(dir, name), content, 0o644))
	}
	build := func(version string) (ref string, digests []string) {
		ref = repository + ":" + version
		check(t, os.WriteFile(filepath.Join(dir, "version"), []byte(version), 0o644))
		text := "FROM scratch\nCOPY base /\nCOPY libraries /\nCOPY version /\n"
		check(t, e.buildImage(t.Context(), ref, images.Build{Context: dir, Inline: text}))
		digests, err := e.ImageLayers(t.Context(), ref)
		check(t, err)
		return ref, digests
	}
	first, old := build("1")
	second, changed := build("2")
	worker := repository + "-worker:2"
	check(t, e.tag(t.Context(), second, worker))

	for _, step := range []struct {
		name   string
		refs   []string
		stored []string
		added  []string
		most   int64
	}{
		{name: "the first deploy", refs: []string{first}, added: old, most: 2*large + small},
		{name: "a changed file in two services", refs: []string{second, worker}, stored: old, added: changed[2:], most: small},
		{name: "a stack with only the base", refs: []string{second}, stored: old[:1], added: changed[1:], most: large + small},
		{name: "a stack with all layers", refs: []string{second}, stored: changed, most: small},
	} {
		stored := map[string]bool{}
		for _, digest := range step.stored {
			stored[digest] = true
		}
		var read byteCount
		archive, err := e.ReadLayers(t.Context(), step.refs, stored, &read)
		check(t, err)

		added, _ := archive.Missing(stored)
		if !slices.Equal(added, step.added) || read.Load() > step.most {
			t.Errorf("%s: Docker sent %d bytes for the layers %v, want %v", step.name, read.Load(), added, step.added)
		}
		if len(archive.Images) != 1 || !slices.Equal(archive.Images[0].Names, step.refs) {
			t.Fatalf("%s: got the images %s", step.name, archive.Images)
		}
		wantContent(t, e, archive, added)
		check(t, archive.Close())
	}

	after, err := e.inspect(t.Context(), first)
	check(t, err)
	if len(after.RepoTags) != 1 || slices.ContainsFunc(after.RepoDigests, func(name string) bool { return strings.HasPrefix(name, "127.") }) {
		t.Errorf("the image has the names %v %v", after.RepoTags, after.RepoDigests)
	}
}

// testWithoutTunnel gives an engine a program that it cannot run.
func testWithoutTunnel(t *testing.T, e *Engine) {
	dir := t.TempDir()
	foreign := filepath.Join(dir, "foreign")
	check(t, os.WriteFile(foreign, []byte("for another processor"), 0o755))
	e.Daemon = func(string) string { return foreign }
	defer e.port.close()

	ref := images.ServicesRepository + "lclayers:whole"
	check(t, e.buildImage(t.Context(), ref, images.Build{Context: dir, Inline: "FROM scratch\nCOPY foreign /\n"}))
	archive, err := e.ReadLayers(t.Context(), []string{ref}, nil, io.Discard)
	check(t, err)
	defer archive.Close()
	if added, size := archive.Missing(nil); e.port.err == nil || len(added) != 1 || size == 0 {
		t.Errorf("with the port's error %v, Docker has sent the layers %v", e.port.err, added)
	}
}

// TestAnotherBuilderIsIgnored names a builder that does not exist, so the build only works without it.
func TestAnotherBuilderIsIgnored(t *testing.T) {
	t.Setenv("BUILDX_BUILDER", "other")
	e := connect(t)
	defer e.Close()

	ref := images.ServicesRepository + "lcbuilder:1"
	check(t, e.buildImage(t.Context(), ref, images.Build{Context: t.TempDir(), Inline: "FROM scratch\nLABEL built=here\n"}))
	output, err := dockerOutput(t.Context(), "printenv", e.environ(), "BUILDX_BUILDER") // also without buildx
	if err := errors.Join(err, e.removeTag(t.Context(), ref)); err != nil || strings.TrimSpace(output) != "" {
		t.Errorf("Docker gets the builder %q: %v", output, err)
	}
}

// testPulledImage reads an image whose registry also has it for another processor.
func testPulledImage(t *testing.T, e *Engine) {
	var index v1.ImageIndex = empty.Index
	for _, architecture := range []string{"s390x", runtime.GOARCH} {
		platform := v1.Platform{OS: "linux", Architecture: architecture}
		one, err := random.Image(1024, 3)
		check(t, err)
		config, err := one.ConfigFile()
		check(t, err)
		config.OS = platform.OS
		config.Architecture = architecture
		one, err = mutate.ConfigFile(one, config)
		check(t, err)
		index = mutate.AppendManifests(index, mutate.IndexAddendum{Add: one, Platform: &platform})
	}

	pulled := registry.New(registry.Logger(log.New(io.Discard, "", 0)))
	server := httptest.NewServer(pulled)
	defer server.Close()
	tag, err := name.ParseReference(server.Listener.Addr().String() + "/app:1")
	check(t, err)
	check(t, remote.WriteIndex(tag, index))

	address, err := e.openPort(t.Context())
	check(t, err)
	repository, stop := e.port.serve(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.URL.Path = "/v2/app" + r.URL.Path
		pulled.ServeHTTP(w, r)
	}))
	defer stop()
	ref := address + "/" + repository + ":1"
	check(t, e.pullAs(t.Context(), ref, "user:password"))
	defer func() { check(t, e.removeTag(t.Context(), ref)) }()

	digests, err := e.ImageLayers(t.Context(), ref)
	check(t, err)
	stored := map[string]bool{digests[0]: true}
	archive, err := e.ReadLayers(t.Context(), []string{ref}, stored, io.Discard)
	check(t, err)
	defer archive.Close()
	containerd, err := e.usesContainerd(t.Context())
	check(t, err)
	cannotPush := containerd && !(pusher{engine: e}).choosesPlatform()
	if archive.HasLayer(digests[0]) && !cannotPush {
		t.Error("Docker has sent a stored layer")
	}
	wantContent(t, e, archive, digests[1:])
}

// wantContent checks that the archive has the config that `docker save` writes, and that the layers match their digests.
func wantContent(t *testing.T, e *Engine, archive *layers.Archive, added []string) {
	t.Helper()
	image := archive.Images[0]
	saved, err := layers.Split(func(w io.Writer) error { return e.Export(t.Context(), image.Names[:1], w) })
	check(t, err)
	defer saved.Close()
	stored, err := e.StoredImage(t.Context(), image.Names[0])
	check(t, err)
	if !slices.Equal(image.Config, saved.Images[0].Config) || stored.ID != "sha256:"+api.HashOf(string(image.Config)) {
		t.Errorf("image %s has the config %s, want %s", stored.ID, image.Config, saved.Images[0].Config)
	}

	for _, digest := range added {
		content, err := gzip.NewReader(archive.Layer(digest))
		check(t, err)
		sum := sha256.New()
		_, err = io.Copy(sum, content)
		if got := fmt.Sprintf("sha256:%x", sum.Sum(nil)); err != nil || got != digest {
			t.Errorf("layer %s has the digest %s: %v", digest, got, err)
		}
	}
}

// dockerdImage builds an image with the Docker of Debian 13. It stays, because that takes long.
func dockerdImage(t *testing.T, e *Engine) string {
	set, err := images.Load(nil, nil)
	check(t, err)
	base := set.Base
	check(t, e.BuildImages(t.Context(), base, nil, func(string) {}))

	const ref = "localhost/devctl-test/dockerd:13"
	text := "FROM " + base.Ref + "\nRUN apt-get update && apt-get install -y --no-install-recommends docker.io\nVOLUME /var/lib/docker\n"
	check(t, e.buildImage(t.Context(), ref, images.Build{Context: t.TempDir(), Inline: text}))
	return ref
}

// startDockerd starts an engine in a container without a network.
func startDockerd(t *testing.T, host *Engine, ref string, containerd bool) *Engine {
	dir := t.TempDir()
	settings := fmt.Appendf(nil, `{"bridge": "none", "iptables": false, "ip-forward": false, "features": {"containerd-snapshotter": %v}}`, containerd)
	check(t, os.WriteFile(filepath.Join(dir, "daemon.json"), settings, 0o644))
	const script = `for m in $(findmnt -rno TARGET -t cgroup,cgroup2); do mount -o remount,bind,rw "$m"; done
exec dockerd --config-file=/shared/daemon.json --host=unix:///shared/sock --group="$0"`
	config := container.Config{
		Image:  ref,
		Cmd:    []string{"sh", "-c", script, fmt.Sprint(os.Getgid())},
		Labels: map[string]string{LabelStack: "lctest-dockerd"},
	}
	isolated := container.HostConfig{
		NetworkMode: "none", CgroupnsMode: "private", Binds: []string{dir + ":/shared"},
		CapAdd: []string{"SYS_ADMIN", "NET_ADMIN"}, SecurityOpt: []string{"seccomp=unconfined", "apparmor=unconfined"},
	}
	created, err := host.API.ContainerCreate(t.Context(), client.ContainerCreateOptions{Config: &config, HostConfig: &isolated})
	check(t, err)
	t.Cleanup(func() { check(t, host.RemoveContainer(context.Background(), created.ID)) })
	check(t, host.StartContainer(t.Context(), created.ID))

	e, err := Connect(client.WithHost("unix://" + filepath.Join(dir, "sock")))
	check(t, err)
	e.Daemon = func(string) string { return program.Built(t, images.DaemonBinary) }
	poll.Until(t, "the other Docker answers", func() error {
		_, err := e.API.Ping(t.Context(), client.PingOptions{})
		return err
	})
	return e
}
