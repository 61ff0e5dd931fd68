package planner

import (
	"fmt"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/units"
)

// members returns a service whose instances each have their own volume.
func members(count int, volume string) api.Service {
	s := database("db", volume)
	s.Instances, s.Volumes[0].PerInstance = count, true
	return s
}

func TestOwnVolumesOnDataNodes(t *testing.T) {
	t.Parallel()
	d := withDisks()
	d.Services, d.Runs, d.Volumes = []api.Service{members(3, "data")}, nil, map[string]string{"data.instance-2": "data-3/vol-3"}
	places := map[string]string{}
	for _, a := range apply(nil, Assignments(d, nil)) {
		if a.Instance != nil {
			places[a.Node] = fmt.Sprint(a.Instance.Volumes)
		}
	}
	if diff := cmp.Diff(map[string]string{"data-1": "[data]", "data-3": "[data.instance-2]", "data-2": "[data.instance-3]"}, places); diff != "" {
		t.Errorf("places (-want +got):\n%s", diff)
	}
	if len(Obstacles(d, nil)) > 0 || len(Obstacles(with(d, without("data-3")), nil)) == 0 {
		t.Error("only the loss of the second instance's node must be an obstacle")
	}
}

func TestChangesWithOwnVolumes(t *testing.T) {
	t.Parallel()
	newImage, shared := members(2, "data"), database("db", "data")
	newImage.Image, shared.Instances = "db:2", 2
	for name, tc := range map[string]struct {
		from, to api.Service
		want     []string
	}{
		"it grows":      {database("db", "data"), members(2, "data"), []string{"put app-db-2 worker-2"}},
		"it shrinks":    {members(2, "data"), members(1, "data"), []string{"halt app-db-2 worker-2", "delete app-db-2 worker-2"}},
		"another image": {members(2, "data"), newImage, []string{"put app-db-1 worker-1", "put app-db-2 worker-2"}},
		"one for all":   {members(2, "data"), shared, []string{"halt app-db-2 worker-2", "put app-db-2 worker-1, delete app-db-2 worker-2"}},
	} {
		current := apply(nil, Assignments(stored(tc.from), nil))
		var passes []string
		for range 10 {
			ops := Next(Assignments(stored(tc.to), current), current, healthy(current))
			if current = apply(current, ops); instanceSteps(ops) != "" {
				passes = append(passes, instanceSteps(ops))
			}
		}
		if diff := cmp.Diff(tc.want, passes); diff != "" {
			t.Errorf("%s: passes (-want +got):\n%s", name, diff)
		}
	}
}

// TestCopiesAreDownloaded checks that an instance and a run on a cloud wait for both of their images, and keep them.
func TestCopiesAreDownloaded(t *testing.T) {
	t.Parallel()
	d := withDisks()
	for i := range d.Services {
		d.Services[i].Copies.Image = "files:7"
	}
	current := apply(nil, Assignments(d, nil))
	for _, a := range current {
		count := 0
		for b := a; units.IsImage(b.Needs); count++ {
			b = current[slices.IndexFunc(current, func(c api.Assignment) bool { return refOf(c) == ref{b.Node, b.Needs} })]
		}
		if a.Instance != nil && count != 2 {
			t.Errorf("%s waits for %d images", a.Unit, count)
		}
	}
	if left := Assignments(d, current); len(left) > 0 {
		t.Errorf("a second plan has %v", short(left))
	}
}
