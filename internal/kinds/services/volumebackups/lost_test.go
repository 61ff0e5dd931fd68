package volumebackups

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/kinds/kind"
)

// withLoss returns a deployment in which wiki has lost one of its volumes.
func withLoss() api.Target {
	return api.Target{
		Deployment: api.Deployment{
			Nodes:    []api.Identity{{Name: "main-1"}, {Name: "main-2"}},
			Disks:    map[string]api.Disk{"main-1": {ID: "one"}, "main-2": {ID: "new"}},
			Settings: map[string]json.RawMessage{Setting: []byte("true")},
			Services: []api.Service{
				{Name: "shop", Instances: 1, Volumes: []api.Volume{{Name: "carts"}}},
				{Name: "wiki", Instances: 1, Volumes: []api.Volume{{Name: "pages"}, {Name: "index"}}},
			},
		},
		StackFacts: api.StackFacts{
			Volumes: map[string]string{"carts": "main-1/one", "pages": "main-2/old", "index": "main-2/new"},
		},
	}
}

func TestStatusOfLosses(t *testing.T) {
	t.Parallel()
	const lost = "volume pages of wiki is lost with the old disk of main-2; "
	const restore = lost + "`devctl backup restore --latest --volume pages` brings it back; " +
		"without a backup, `devctl volume delete pages` continues with an empty one"
	for name, c := range map[string]struct {
		change func(*api.Target)
		want   string
		down   bool
	}{
		"with backups":   {func(*api.Target) {}, restore, true},
		"stopped":        {func(d *api.Target) { d.Services[1].Control.Stopped = true }, restore, false},
		"restored":       {func(d *api.Target) { d.Volumes["pages"] = "main-2/new" }, "", false},
		"an environment": {func(d *api.Target) { d.Services[1].OfEnvironment = "pr1" }, "", false},
	} {
		d := withLoss()
		c.change(&d)
		st := status(kind.View{Deployment: d.Deployment, Facts: d.StackFacts})
		got := strings.Join(st.Conditions.With(api.CodeVolumeLost).Sentences(), "\n")
		if !strings.Contains(got, c.want) || (got != "") != (c.want != "") || c.down != (len(st.Conditions.At(api.SeverityDown)) > 0) {
			t.Errorf("%s: got %+v, want %q", name, st, c.want)
		}
	}
}

func TestOnlyNewVersionsAreRefused(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change  func(*api.Target)
		refused bool
	}{
		"no change":       {func(*api.Target) {}, false},
		"another service": {func(d *api.Target) { d.Services[0].Image = "shop:2" }, false},
		"a stop":          {func(d *api.Target) { d.Services[1].Control.Stopped = true }, false},
		"a removal":       {func(d *api.Target) { d.Services = d.Services[:1] }, false},
		"a new version":   {func(d *api.Target) { d.Services[1].Image = "wiki:2" }, true},
		"a restart":       {func(d *api.Target) { d.Services[1].Control.Restarted = "now" }, true},
		"a new service":   {func(d *api.Target) { d.Services[1].Name = "docs" }, true},
	} {
		after := withLoss()
		c.change(&after)
		if err := CheckLosses(&new(withLoss()).Deployment, after); (err != nil) != c.refused {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestBackupsMissLostVolumes(t *testing.T) {
	t.Parallel()
	d := withLoss()
	var info backup.Info
	intact := Taker{Target: d, Locations: d.Volumes}.withoutLost(&info)
	if got := fmt.Sprint(Groups(d.Services, intact)); got != "[[carts] [index]]" {
		t.Errorf("it copies %s", got)
	}
	pages := []backup.Part{backup.VolumePart.Named("pages")}
	if got := info.MissingParts(); !slices.Equal(got, pages) {
		t.Errorf("it misses %v", got)
	}
}
