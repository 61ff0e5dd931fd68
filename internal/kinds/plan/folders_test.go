package plan

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"devctl/api"
)

// replicated returns three workers with complete copies, and a service that mounts the folder.
func replicated(instances int) api.Deployment {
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
	empty := func(d *api.Deployment, at int) { d.Folders[0].Copies[at].Complete = false }
	for name, tc := range map[string]struct {
		change func(*api.Deployment)
		want   string
	}{
		"its node is silent":        {func(d *api.Deployment) { d.Silent = []string{"worker-1"} }, "worker-2"},
		"its node is drained":       {func(d *api.Deployment) { d.Drained = []string{"worker-1"} }, "worker-2"},
		"its disk is empty":         {func(d *api.Deployment) { empty(d, 0) }, "worker-2"},
		"two disks are empty":       {func(d *api.Deployment) { empty(d, 0); empty(d, 1) }, "worker-3"},
		"only its copy is complete": {func(d *api.Deployment) { d.Silent = []string{"worker-1"}; empty(d, 1); empty(d, 2) }, "worker-1"},
		"its copy restarts":         {func(d *api.Deployment) { d.Folders[0].Copies[0].Away = true }, "worker-1"},
		"the folder is new":         {func(d *api.Deployment) { d.Folders[0].Spread = false; empty(d, 0) }, "worker-1"},
	} {
		current := apply(nil, Assignments(replicated(1), nil))
		if got := placesOf(apply(current, Assignments(with(replicated(1), tc.change), current)), "web")[1]; got != tc.want {
			t.Errorf("%s: the instance is on %s, want %s", name, got, tc.want)
		}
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
