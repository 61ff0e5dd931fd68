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
		refused   bool
		onCloud   bool
	}{
		"new":               {next: api.Service{Origin: pinned}, want: kept, says: "becomes the volume db.data"},
		"replicas":          {next: api.Service{Origin: pinned, Instances: 2}, want: []api.Volume{{Name: "db.data", Target: "/data", PerInstance: true}}, says: "becomes"},
		"again":             {old: with, next: api.Service{Origin: pinned}, want: kept},
		"an unknown image":  {old: with, want: kept},
		"mounted":           {next: api.Service{Origin: pinned, Volumes: named}, want: named},
		"in memory":         {next: api.Service{Origin: pinned, Tmpfs: []string{"/data:size=1m"}}},
		"a task":            {next: api.Service{Origin: pinned, Trigger: &api.Trigger{}}},
		"it runs without":   {old: without, next: api.Service{Origin: pinned, Instances: 2}, says: "write `volumes: [/data]`", refused: true},
		"start-first":       {next: api.Service{Origin: pinned, StartFirst: true}, says: "use stop-first", refused: true},
		"global":            {next: api.Service{Origin: pinned, Global: true}, says: "write `tmpfs: [/data]`", refused: true},
		"autoscale":         {next: api.Service{Origin: pinned, Autoscale: new(api.Autoscale)}, says: "fixed number", refused: true},
		"no disks":          {next: api.Service{Origin: pinned}, onCloud: true, says: "devctl:nodes.data.disk", refused: true},
		"start-first later": {old: with, next: api.Service{Origin: pinned, StartFirst: true}, says: "two versions would share it", refused: true},
	} {
		tc.next.Name = "db"
		services := []api.Service{tc.next}
		v := Inheritance{Spec: &stacks.Spec{Provider: stacks.ProviderLocal}, Running: &api.Deployment{Services: []api.Service{tc.old}}}
		if tc.onCloud {
			v.Spec.Provider = stacks.ProviderAWS
		}
		notes, err := v.addVolumes(t.Context(), services, make([]images.Service, 1))
		if !slices.Equal(services[0].Volumes, tc.want) || !strings.Contains(fmt.Sprint(notes, err), tc.says) || tc.refused != (err != nil) || tc.says == "" && notes != nil {
			t.Errorf("%s: volumes %v, notes %q, error %v", name, services[0].Volumes, notes, err)
		}
	}
}
