package containers

import (
	"testing"

	"devctl/api"
)

func TestWhichVolumesFollowTheImage(t *testing.T) {
	t.Parallel()
	modules := api.Volume{Name: "web.app.modules", Target: "/app/modules"}
	for name, tc := range map[string]struct {
		service api.Service
		volume  api.Volume
		want    bool
	}{
		"an anonymous one": {service: api.Service{Name: "web"}, volume: modules, want: true},
		"that of another":  {service: api.Service{Name: "jobs"}, volume: modules},
		"a named one":      {service: api.Service{Name: "web"}, volume: api.Volume{Name: "modules", Target: modules.Target}},
		"nocopy":           {service: api.Service{Name: "web"}, volume: api.Volume{Name: modules.Name, Target: modules.Target, NoCopy: true}},
		"a database":       {service: api.Service{Name: "db"}, volume: api.Volume{Name: "db.var.lib.mysql", Target: "/var/lib/mysql"}},
		"a secret PGDATA":  {service: api.Service{Name: "web", Environment: map[string]string{"PGDATA": "${secret:app-1}"}}, volume: modules},
		"in an environment": {
			service: api.Service{Name: "pr1-web", Aliases: []string{"web"}, OfEnvironment: "pr1"},
			volume:  api.Volume{Name: "pr1-4f2a-" + modules.Name, Target: modules.Target},
			want:    true,
		},
	} {
		tc.service.Volumes = []api.Volume{tc.volume}
		if got := withRefills(tc.service).Volumes[0].Refill; got != tc.want {
			t.Errorf("%s: it is refilled: %v", name, got)
		}
	}
}
