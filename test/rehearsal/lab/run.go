package lab

import (
	"bytes"
	"flag"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/images"
	"devctl/internal/clouds/localcloud"
	"devctl/internal/clouds/metadata"
	"devctl/internal/kinds/services/volumebackups"
	"devctl/stacks"
	"devctl/test/program"
	"devctl/test/rehearsal/machine"
	"devctl/test/rehearsal/network"
	"devctl/test/size"
)

// keyInside is set in the process that has its own network.
const keyInside = "DEVCTL_TEST_ISOLATED"

// Inside reports whether this process is the one that cannot reach any other host.
func Inside() bool { return os.Getenv(keyInside) != "" }

// Run runs a rehearsal with the stand-in for a Pulumi provider. It builds the images, and then starts the test again in a process
// that cannot reach any other host. Only that process calls rehearse.
func Run(t *testing.T, provider string, rehearse func(*Lab)) {
	size.Long(t, "it boots the machines of a cloud")
	if !Inside() {
		buildImages(t)
		repeatIsolated(t)
		return
	}
	l := newLab(t, provider)
	defer l.explain()
	rehearse(l)
}

func imageSet(t *testing.T) *images.Set {
	set, err := images.Load(os.DirFS(filepath.Dir(program.Built(t, "devctld"))), nil)
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Contains(set.Daemon.Data, []byte(metadata.KeyURL)) {
		t.Fatalf("bin/devctld does not know %s: run `make build`", metadata.KeyURL)
	}
	return set
}

func buildImages(t *testing.T) {
	spec := stacks.Spec{Composed: []api.Service{{Postgres: "any", Folders: []api.Volume{{Name: "any"}}}}} // these need more images
	spec.Settings = map[string]any{api.SettingMonitoring: new(true)}
	docker, set := connect(t, spec)
	if err := docker.BuildImages(t.Context(), set.Base, set.Services, func(line string) { t.Log(line) }); err != nil {
		t.Fatal(err)
	}
	machine.Build(t)
	machine.BuildServers(t)
}

// connect returns this machine's Docker, and the images of a spec.
func connect(t *testing.T, spec stacks.Spec) (*localcloud.Cloud, *images.Set) {
	docker, err := localcloud.Connect()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = docker.Close() })
	set, err := spec.Images(imageSet(t))
	if err != nil {
		t.Fatal(err)
	}
	return docker, set
}

// shopSpec asks for the same images as the README's app on a server.
func shopSpec() stacks.Spec {
	return stacks.Spec{Composed: []api.Service{{Postgres: "any"}}, Settings: map[string]any{volumebackups.Setting: new(true)}}
}

// ShopImages returns the images of a local stack with PostgreSQL, and the folder of a store of podman that has those of
// its services. Under emulation, they would take a quarter of an hour to unpack.
func ShopImages(t *testing.T) (refs []string, store string) {
	docker, set := connect(t, shopSpec())
	if err := docker.EnsureArtifacts(t.Context(), set, func(line string) { t.Log(line) }); err != nil {
		t.Fatal(err)
	}
	volume := program.Must(t, "docker", "volume", "inspect", "--format={{.Mountpoint}}", set.Store)
	refs = append(set.Refs(), set.Base.Ref, set.Node.Ref)
	for _, image := range set.Services {
		if image.Base != nil {
			refs = append(refs, image.Base.Ref)
		}
	}
	return refs, filepath.Join(volume, "images")
}

// repeatIsolated runs the test in a new process, and removes its machines and files however it ends.
func repeatIsolated(t *testing.T) {
	argv := []string{os.Args[0], "-test.v", "-test.run=^" + strings.ReplaceAll(t.Name(), "/", "$/^") + "$"}
	if deadline, limited := t.Deadline(); limited {
		argv = append(argv, "-test.timeout="+(time.Until(deadline)*19/20).String())
	}
	flag.Visit(func(f *flag.Flag) {
		if !strings.HasPrefix(f.Name, "test.") {
			argv = append(argv, "-"+f.Name+"="+f.Value.String())
		}
	})
	dir, err := os.MkdirTemp("", "lab") // t.TempDir is too long for the paths of sockets
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = os.RemoveAll(dir) }()
	_, stop := signal.NotifyContext(t.Context(), os.Interrupt) // Ctrl-C only ends the other process
	defer stop()
	cmd := network.Isolated(argv...)
	cmd.Env = append(os.Environ(), keyInside+"=true", "TMPDIR="+dir)
	cmd.Stdout, cmd.Stderr = t.Output(), t.Output()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer machine.RemoveAll(t, cmd.Process.Pid)
	if err := cmd.Wait(); err != nil {
		t.Errorf("the rehearsal failed: %v", err)
	}
}

// inherited returns those of the variables that this process has.
func inherited(names ...string) (env []string) {
	for _, name := range names {
		if value, set := os.LookupEnv(name); set {
			env = append(env, name+"="+value)
		}
	}
	return env
}
