package planner

import (
	"slices"
	"testing"

	"devctl/api"
	"devctl/units"
)

// converge carries out all operations that become due. A unit only works if its node has the disk that it needs.
func converge(d api.Target, current []api.Assignment) []api.Assignment {
	now := Observed{Live: map[string]bool{}, Units: map[string]map[string]api.UnitStatus{}}
	for _, n := range d.Nodes {
		now.Live[n.Name] = true
		now.Units[n.Name] = map[string]api.UnitStatus{}
	}
	for {
		for _, a := range current {
			u := api.UnitStatus{Active: "active", Sub: "running", Hash: a.Hash}
			if units.IsHalted(a.Text) || a.Instance != nil && a.Instance.Disk != d.Disks[a.Node].ID {
				u = api.UnitStatus{Active: "failed", Hash: a.Hash}
			}
			now.Units[a.Node][a.Unit] = u
		}
		due := Next(Assignments(d, current), current, now)
		if len(due) == 0 {
			return current
		}
		current = apply(current, due)
	}
}

func TestLostVolumeOnlyStopsItsServices(t *testing.T) {
	t.Parallel()
	d := withDisks()
	d.Volumes = map[string]string{"files": "data-1/vol-1", "data": "data-2/vol-2"}
	var current []api.Assignment
	settles := func(when string, want ...string) {
		t.Helper()
		current = converge(d, current)
		var got []string
		for _, a := range current {
			if a.Instance != nil {
				got = append(got, a.Service)
			}
		}
		slices.Sort(got)
		if left := Assignments(d, current); len(left) > 0 || !slices.Equal(got, want) {
			t.Fatalf("%s, %v run, want %v; left are %v", when, got, want, left)
		}
	}
	settles("at first", "db", "dump", "files", "web")

	d.Disks["data-2"] = api.Disk{ID: "vol-9"}
	reader := service("reader", 1)
	reader.DependsOn = []api.Dependency{{Service: "db", Healthy: true}}
	d.Services = append(d.Services, reader)
	if got := Obstacles(d, current); len(got) > 0 {
		t.Errorf("the obstacles are %q", got)
	}
	settles("without the disk", "files", "reader", "web")

	d.Volumes["data"] = "data-2/vol-9"
	settles("after a restore", "db", "dump", "files", "reader", "web")
}
