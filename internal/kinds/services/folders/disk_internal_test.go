package folders

import (
	"testing"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/units"
)

func TestNewFolderWaitsForABlankDisk(t *testing.T) {
	t.Parallel()
	node := api.Identity{Name: "data-1", Role: api.RoleData}
	d := api.Target{Deployment: api.Deployment{
		Nodes: []api.Identity{node}, Disks: map[string]api.Disk{node.Name: {ID: "vol-1"}},
	}}
	d.Endpoint.Platform = "aws"
	for state, want := range map[string]string{"": "", "activating": "", "active": node.Name} {
		reported := kind.Units{node.Name: {units.DiskName("vol-1"): {Active: state, Sub: "exited"}}}
		r := round{d: d, nodes: kind.Nodes{{Identity: node}}, units: reported}
		if got := r.home(api.Folder{Name: "uploads"}); got != want {
			t.Errorf("with a disk that is %q, the volume is on %q", state, got)
		}
	}
}
