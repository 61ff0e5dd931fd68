package planner

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/kinds"
	"devctl/internal/kinds/kind"
	"devctl/units"
)

// replicated returns three workers with complete copies, and a service that mounts the folder.
func replicated(instances int) api.Target {
	s := web(instances, 80)
	s.Folders = []api.Volume{{Name: "uploads", Target: "/uploads"}}
	d := running(3, s)
	f := api.Folder{Name: "uploads", Port: api.FirstInstancePort, Image: "syncthing:1", Founded: true, Spread: true}
	for i := range 3 {
		f.Copies = append(f.Copies, api.FolderCopy{Node: fmt.Sprint("worker-", i+1), Device: fmt.Sprint(i), Complete: true})
	}
	d.Folders, d.Volumes = api.Folders{f}, map[string]string{"uploads": "worker-1"}
	return d
}

func TestInstancesFollowCompleteCopies(t *testing.T) {
	t.Parallel()
	empty := func(d *api.Target, at int) { d.Folders[0].Copies[at].Complete = false }
	for name, tc := range map[string]struct {
		change func(*api.Target)
		want   string
	}{
		"its node is silent":        {func(d *api.Target) { d.Silent = []string{"worker-1"} }, "worker-2"},
		"its node is drained":       {func(d *api.Target) { d.Drained = []string{"worker-1"} }, "worker-2"},
		"its disk is empty":         {func(d *api.Target) { empty(d, 0) }, "worker-2"},
		"two disks are empty":       {func(d *api.Target) { empty(d, 0); empty(d, 1) }, "worker-3"},
		"only its copy is complete": {func(d *api.Target) { d.Silent = []string{"worker-1"}; empty(d, 1); empty(d, 2) }, "worker-1"},
		"its copy restarts":         {func(d *api.Target) { d.Folders[0].Copies[0].Away = true }, "worker-1"},
		"the folder is new":         {func(d *api.Target) { d.Folders[0].Spread = false; empty(d, 0) }, "worker-1"},
	} {
		current := apply(nil, Assignments(replicated(1), nil))
		if got := placesOf(apply(current, Assignments(with(replicated(1), tc.change), current)), "web")[1]; got != tc.want {
			t.Errorf("%s: the instance is on %s, want %s", name, got, tc.want)
		}
	}
}

// TestFolderOnDisks checks a new folder on a cloud, as a preview shows it.
func TestFolderOnDisks(t *testing.T) {
	t.Parallel()
	d := withDisks()
	d.Services, d.Runs, d.Images.Others = replicated(2).Services, nil, "localhost/devctl/syncthing:1"
	all := apply(nil, Assignments(d, nil))
	var copies []string
	for _, a := range all {
		if a.Unit != units.FolderName("uploads") {
			continue
		}
		copies = append(copies, a.Node)
		disk := d.Disks[a.Node].ID
		download := all[slices.IndexFunc(all, func(b api.Assignment) bool { return b.Node == a.Node && b.Unit == a.Needs })]
		if !units.IsImage(download.Unit) || download.Needs != units.DiskName(disk) || !strings.Contains(a.Text, units.RequireDisk(disk)) {
			t.Errorf("the copy on %s does not wait for its disk and its image: %+v", a.Node, a)
		}
	}
	if got, want := fmt.Sprint(copies, placesOf(all, "web"), Obstacles(d, nil)), "[data-1 data-2 data-3] map[1:data-1 2:data-2] []"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	open := func(p kind.Port) bool {
		return p.Role == api.RoleData && p.Protocol == "" && p.First <= 28000 && p.Last >= 28000+api.MaxFolders && slices.Contains(p.From, api.RoleData)
	}
	if !slices.ContainsFunc(kinds.Ports(d.Deployment), open) {
		t.Error("the firewall keeps the copies apart")
	}
}

func TestInstancesShareAFolder(t *testing.T) {
	t.Parallel()
	var nodes []string
	for _, a := range apply(nil, Assignments(replicated(3), nil)) {
		if a.Service != "web" {
			continue
		}
		nodes = append(nodes, a.Node)
		if !strings.Contains(a.Text, "--volume=uploads:/uploads") || !strings.Contains(a.Text, "until [ -e /run/devctl-folders/uploads/open ]") {
			t.Errorf("%s does not wait for its copy, or lacks it:\n%s", a.Unit, a.Text)
		}
		if a.Instance.Ports[8080] == api.FirstInstancePort {
			t.Errorf("%s has the port of the folder", a.Unit)
		}
	}
	if slices.Sort(nodes); !slices.Equal(nodes, []string{"worker-1", "worker-2", "worker-3"}) {
		t.Errorf("the instances are on %v", nodes)
	}
}
