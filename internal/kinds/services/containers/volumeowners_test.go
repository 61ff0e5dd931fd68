package containers_test

import (
	"testing"

	"devctl/api"
	"devctl/internal/kinds/services/containers"
)

func TestOwnersOfVolumes(t *testing.T) {
	t.Parallel()
	d := api.Deployment{Apps: api.Apps{Names: []string{"shop", "wiki"}}, Services: []api.Service{
		{Name: "db", Volumes: []api.Volume{{Name: "team.db", PerInstance: true}, {Name: "fonts"}}},
		{Name: "shop-web", Folders: []api.Volume{{Name: "pictures"}}},
		{Name: "wiki-web", Volumes: []api.Volume{{Name: "pages"}}, Claims: api.Claims{Shares: []string{"fonts"}}},
	}}
	for name, tc := range map[string]struct {
		volume string
		isNew  bool
		other  string // as the wiki sees it
	}{
		"mounted":                 {volume: "pages"},
		"replaced":                {volume: "pages.replaced-20270105-140000"},
		"shared":                  {volume: "fonts"},
		"unused":                  {volume: "wiki.old"},
		"new":                     {volume: "drafts", isNew: true},
		"of the project":          {volume: "team.db", other: "the stack's owner (service db)"},
		"of an instance":          {volume: "team.db.instance-2", other: "the stack's owner (service db)"},
		"unused, of the project":  {volume: "team.old", other: "the stack's owner"},
		"replicated, of an app":   {volume: "pictures", other: "app shop (service shop-web)"},
		"unused, of an app":       {volume: "shop.old", other: "app shop"},
		"new, in another's name":  {volume: "shop.new", isNew: true, other: "app shop"},
		"new, but already wanted": {volume: "pictures", isNew: true, other: "app shop (service shop-web)"},
	} {
		data := containers.Data{Kind: containers.Volume, Name: tc.volume, New: tc.isNew}
		if got := data.OtherOwner(d, "wiki"); got != tc.other {
			t.Errorf("%s: the other owner is %q, want %q", name, got, tc.other)
		}
		if err := data.CheckChange(d, ""); err != nil {
			t.Errorf("%s: the project is refused: %v", name, err)
		}
	}
}
