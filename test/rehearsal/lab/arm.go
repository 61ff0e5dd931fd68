package lab

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"devctl/images"
	"devctl/internal/base/arch"
	"devctl/internal/image/docker"
	"devctl/test/program"
)

// ARM has devctl's images for the README's app on a server with arm64.
type ARM struct {
	t      *testing.T
	docker *docker.Engine
	set    *images.Set
	node   string // an image with podman for this machine
}

// BuildARM builds the programs and the images that are missing. For that, it needs the host's network.
func BuildARM(t *testing.T) ARM {
	if !Inside() {
		program.Must(t, "make", "--silent", "-C", filepath.Dir(program.Built(t, ".")), "arm64")
	}
	spec := shopSpec()
	native, nativeSet := connect(t, spec)
	set, err := spec.LoadImages(os.DirFS(program.Built(t, arch.ARM64)))
	if err != nil {
		t.Fatal(err)
	}
	a := ARM{t: t, docker: native.For(arch.ARM64), set: set, node: nativeSet.Node.Ref}
	if err := native.BuildImages(t.Context(), nativeSet.Base, []images.Image{nativeSet.Node}, a.log); err != nil {
		t.Fatal(err)
	}
	if err := a.docker.BuildImages(t.Context(), set.Base, set.Services, a.log); err != nil {
		t.Fatal(err)
	}
	return a
}

func (a ARM) log(line string) { a.t.Log(line) }

// Debian returns the name of an image of Debian 13.
func (a ARM) Debian() string {
	name, err := a.docker.NameInDocker(a.t.Context(), a.set.Base.Ref)
	if err != nil {
		a.t.Fatal(err)
	}
	return name
}

// loadArchives loads the archives in /archives into the store in /store.
const loadArchives = `for file in /archives/*; do podman --root /store --runroot /run/fill --storage-opt "" load --quiet --input $file; done`

// Store returns the folder of a store of podman with the images, as ShopImages does.
func (a ARM) Store(t *testing.T) string {
	archives := t.TempDir()
	for _, image := range a.set.Services {
		file, err := os.Create(filepath.Join(archives, image.Name))
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(a.docker.SaveService(t.Context(), a.set, image.Ref, file, a.log), file.Close()); err != nil {
			t.Fatal(err)
		}
	}
	store := t.TempDir()
	program.Must(t, "docker", "run", "--rm", "--network=none",
		"--cap-add=SYS_ADMIN", "--security-opt=seccomp=unconfined", "--security-opt=apparmor=unconfined", // podman mounts its store
		"--volume="+archives+":/archives",
		"--volume="+store+":/store", "--entrypoint=sh", a.node, "-ec", loadArchives)
	return store
}
