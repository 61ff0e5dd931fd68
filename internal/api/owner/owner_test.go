package owner

import (
	"strings"
	"testing"

	"devctl/api"
	"devctl/units"
)

func TestOwnerOfUnit(t *testing.T) {
	t.Parallel()
	owners := Directory{
		Apps: api.Apps{Names: []string{"wiki"}},
		Environments: []api.Environment{
			{Name: "pr1", Services: []api.Service{{Name: "pr1-web"}}},
			{Name: "wiki-pr2", Services: []api.Service{{Name: "wiki-pr2-wiki-web"}}},
		},
	}
	tag := strings.Repeat("1", 12)
	for name, want := range map[string]Owner{
		"web":               Project,
		"wiki":              Project,
		"api-2":             Project,
		"wiki-web":          {App: "wiki"},
		"wiki-2":            {App: "wiki"},
		"pr1-web":           {Environment: "pr1"},
		"wiki-pr2-wiki-web": {App: "wiki", Environment: "wiki-pr2"},
	} {
		for _, unit := range []string{
			units.InstanceName(api.Service{Name: name}, 1),
			units.InstanceName(api.Service{Name: name, StartFirst: true}, 12),
			units.RunName(name, "7"),
			units.Image(name+"-"+tag, "", "").Name,
			units.Image(name+"-"+tag+api.EnvironmentTag+"-files-"+tag, "", "").Name,
		} {
			if got, isService := owners.OfUnit(unit); got != want || !isService {
				t.Errorf("%s belongs to %+v (%v), want %+v", unit, got, isService, want)
			}
		}
	}
	for _, unit := range []string{"services-proxy.service", "app-postgres_wiki-1.service", units.Image("redis", "", "").Name} {
		if owners.Foreign(Owner{App: "wiki"}, unit) {
			t.Errorf("an app does not wait for %s", unit)
		}
	}
}

func TestRepositories(t *testing.T) {
	t.Parallel()
	laptop := NewRepository("c1", "git.test/team/wiki", ".")
	for name, tc := range map[string]struct {
		other         Repository
		same, differs bool
	}{
		"a fork":             {other: NewRepository("c1", "git.test/bob/wiki", "."), same: true},
		"a shallow clone":    {other: NewRepository("", "git.test/team/wiki", "."), same: true},
		"no repository":      {other: NewRepository("", "", ".")},
		"an earlier release": {other: ""},
		"another one":        {other: NewRepository("c2", "", "."), differs: true},
		"another folder":     {other: NewRepository("c1", "git.test/team/wiki", "tool"), differs: true},
	} {
		if same, differs := laptop.Same(tc.other), laptop.Differs(tc.other); same != tc.same || differs != tc.differs {
			t.Errorf("%s: same is %v, differs is %v", name, same, differs)
		}
	}
}
