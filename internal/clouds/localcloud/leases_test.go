package localcloud

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/moby/moby/api/types/volume"
	"golang.org/x/sync/errgroup"

	"devctl/images"
	"devctl/internal/clouds/localcloud/localcloudtest"
	"devctl/internal/image/docker"
	"devctl/test/size"
)

// endLeasesOf ends the leases of all images and stores with this text in their names.
func endLeasesOf(t *testing.T, c *Cloud, text string) {
	t.Helper()
	matches := func(lease volume.Volume) bool { return strings.Contains(lease.Labels[docker.LabelLease], text) }
	if _, err := c.SweepLeases(context.Background(), matches); err != nil {
		t.Error(err)
	}
}

// TestConcurrentDeployments sends three versions of a service at once, before the controllers know any of them.
func TestConcurrentDeployments(t *testing.T) {
	size.Long(t, "it fills image stores")
	const stack = "lcoverlap"
	c, ctx, dir, quiet := connect(t), t.Context(), t.TempDir(), func(string) {}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	set, err := localcloudtest.Set()
	must(err)
	must(os.WriteFile(filepath.Join(dir, "file"), nil, 0o644))
	t.Cleanup(func() {
		ctx := context.Background()
		endLeasesOf(t, c, stack)
		must(c.RemoveImages(ctx, images.ServicesRepository+stack+"*"))
		must(c.RemoveVolume(ctx, servicesMount(stack, false).Source))
	})
	versions := map[string]images.Service{}
	for _, name := range []string{"a", "b", "c", "d"} {
		versions[name] = named(t, stack, stack, &images.Build{Context: dir, Inline: "FROM scratch\nCOPY file /" + name})
	}
	want := func(inDocker, onWorkers string) {
		t.Helper()
		index, err := c.readIndex(ctx, stack, set)
		must(err)
		for name, image := range versions {
			exists, err := c.ImageExists(ctx, image.Ref)
			must(err)
			if exists != strings.Contains(inDocker, name) || index.has(image.Ref) != strings.Contains(onWorkers, name) {
				t.Errorf("version %s is in Docker: %v, on the workers: %v", name, exists, index.has(image.Ref))
			}
		}
	}
	var running []string
	used := func() ([]string, error) { return running, nil }
	deploy := func(command *Cloud, name string) error {
		return errors.Join(command.LeaseImages(ctx, []string{versions[name].Ref}),
			command.ProvideServices(ctx, stack, set, []images.Service{versions[name]}, used, quiet))
	}

	commands := map[string]*Cloud{"a": connect(t), "b": connect(t), "c": connect(t)}
	var all errgroup.Group
	for name, command := range commands {
		all.Go(func() error { return deploy(command, name) })
	}
	must(all.Wait())
	want("abc", "abc")

	// Version a runs, b has failed, and the command of c still works.
	running = []string{versions["a"].Ref}
	must(errors.Join(commands["a"].Close(), commands["b"].Close()))
	must(deploy(c, "d"))
	want("cd", "acd")

	must(errors.Join(commands["c"].Close(), c.Close()))
	must(docker.ReleaseImages(ctx, stack, []string{versions["d"].Ref}))
	must(c.pruneServices(ctx, stack, set.Node.Ref, used))
	want("d", "a")

	must(docker.ReleaseImages(ctx, stack, nil))
	if left, err := c.ListImages(ctx, images.ServicesRepository+stack+"*"); err != nil || len(left) > 0 {
		t.Errorf("a destroyed stack leaves %v: %v", left, err)
	}
}
