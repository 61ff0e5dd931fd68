package cli

import (
	"context"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/clouds/localcloud"
	"devctl/internal/ops/remote"
	"devctl/stacks"
	"devctl/units"
)

func TestVolumes(t *testing.T) {
	t.Parallel()
	w, _ := withServices(t)
	lists := func(want string) {
		t.Helper()
		if got := w.run("volume", "list").want(t, 0).out; got != want {
			t.Errorf("the list is\n%s\nwant\n%s", got, want)
		}
	}
	lists("Stack local has no volumes.\n")
	w.cluster.volumes = map[string]string{"data": "worker-2", "old": "worker-1"}
	w.cluster.assigned = append(w.cluster.assigned, api.Assignment{
		Node: "worker-2", Unit: "app-db-1.service", Service: "db", Instance: &api.Instance{Number: 1, Volumes: []string{"data"}},
	})
	lists("NAME  NODE      SERVICES\ndata  worker-2  db\nold   worker-1  -\n")

	w.deps.exec = func(_ context.Context, _, _ string, o localcloud.ExecOptions) (int, error) {
		_, err := io.WriteString(o.Stdout, strings.Repeat("\x00", 1024))
		return 0, err
	}
	file := filepath.Join(t.TempDir(), "data.tar")
	w.run("volume", "backup", "data", file).want(t, 0, "Copied volume data")
	w.run("volume", "restore", "data", file).want(t, 1, `already has a volume data`, "devctl volume rm data")
	w.run("volume", "restore", "new", file).want(t, 0, "Restored volume new on worker-")
	w.run("volume", "rm", "data", "--yes").want(t, 1, "in use by db")
	w.run("volume", "rm", "old", "--yes").want(t, 0, "Deleted volume old.")
	w.run("volume", "rm", "odl", "--yes").want(t, 1, `has no volume "odl"`)
}

// TestVolumesOnClouds checks that the commands use SSH, and only work on the volume's disk.
func TestVolumesOnClouds(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.write("stacks/Pulumi.local.yaml", exampleSpecs[stacks.ProviderAWS])
	w.cluster.statuses, w.cluster.volumes = []api.Status{testStatus()}, map[string]string{"data": "data-1/vol-1"}
	var calls []string
	w.deps.ssh = func(_ context.Context, s remote.Session, argv []string) (int, error) {
		for _, disk := range []string{"vol-1", "vol-2"} {
			if strings.HasPrefix(argv[2], units.RequireDisk(disk)) {
				calls = append(calls, s.Address+" "+disk)
			}
		}
		_, err := io.WriteString(s.Stdout, strings.Repeat("\x00", 1024))
		return 0, err
	}
	file := filepath.Join(t.TempDir(), "data.tar")
	w.run("volume", "backup", "data", file).want(t, 0, "Copied volume data")
	w.run("volume", "restore", "new", file).want(t, 1, "has no disks for volumes", "next: set devctl:nodes.data.disk")
	w.cluster.desired = &api.Deployment{Disks: map[string]api.Disk{"data-1": {ID: "vol-1"}, "data-2": {ID: "vol-2"}}, Services: []api.Service{{Name: "db"}}}
	w.cluster.assigned = []api.Assignment{{Node: "data-2", Service: "db", Instance: &api.Instance{Number: 1, Disk: "vol-2"}}}
	w.run("volume", "restore", "new", file).want(t, 0, "Restored volume new on data-2.")
	w.run("volume", "rm", "data", "--yes").want(t, 0, "Deleted volume data.")
	w.run("run", "db", "--", "ls").want(t, 0)
	if want := slices.Repeat([]string{"198.18.0.101 vol-1", "198.18.0.102 vol-2"}, 2); !slices.Equal(calls, want) {
		t.Errorf("the commands ran on %q, want %q", calls, want)
	}
}
