package serviceimages

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"devctl/api"
	"devctl/images"
	"devctl/stacks"
)

func TestVolumesOfImages(t *testing.T) {
	t.Parallel()
	pinned := &api.Origin{Image: &api.Pin{ID: "1", Volumes: []string{"/data/"}}}
	kept, named := []api.Volume{{Name: "db.data", Target: "/data"}}, []api.Volume{{Name: "mine", Target: "/data"}}
	with, without := api.Service{Name: "db", Volumes: kept}, api.Service{Name: "db", Instances: 2}
	for name, tc := range map[string]struct {
		old, next api.Service
		want      []api.Volume
		says      string
	}{
		"new":               {next: api.Service{Origin: pinned}, want: kept, says: "becomes the volume db.data"},
		"replicas":          {next: api.Service{Origin: pinned, Instances: 2}, want: []api.Volume{{Name: "db.data", Target: "/data", PerInstance: true}}, says: "becomes"},
		"again":             {old: with, next: api.Service{Origin: pinned}, want: kept},
		"an unknown image":  {old: with, want: kept},
		"mounted":           {next: api.Service{Origin: pinned, Volumes: named}, want: named},
		"in memory":         {next: api.Service{Origin: pinned, Tmpfs: []string{"/data:size=1m"}}},
		"a task":            {next: api.Service{Origin: pinned, Trigger: &api.Trigger{}}},
		"after an upgrade":  {old: without, next: api.Service{Origin: pinned, Instances: 2}, says: "write volumes: [/data]"},
		"start-first":       {next: api.Service{Origin: pinned, StartFirst: true}, says: "is empty after each restart"},
		"start-first later": {old: with, next: api.Service{Origin: pinned, StartFirst: true}, says: "it has data in the volume db.data"},
	} {
		tc.next.Name = "db"
		services := []api.Service{tc.next}
		v := Inheritance{Spec: &stacks.Spec{Provider: stacks.ProviderLocal}, Running: &api.Deployment{Services: []api.Service{tc.old}}}
		notes, err := v.addVolumes(t.Context(), services, make([]images.Service, 1))
		if !slices.Equal(services[0].Volumes, tc.want) || !strings.Contains(fmt.Sprint(notes, err), tc.says) || tc.says == "" && (notes != nil || err != nil) {
			t.Errorf("%s: volumes %v, notes %q, error %v", name, services[0].Volumes, notes, err)
		}
	}
}
