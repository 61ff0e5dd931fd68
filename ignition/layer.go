package ignition

import (
	"devctl/api"
	"devctl/units"
)

// Layer renders files and enabled units that a server installs apart from its node's config.
func Layer(title string, files []api.File, enabled []units.Unit) (Rendered, error) {
	out := config{Systemd: &systemd{}}
	for _, f := range files {
		out.Storage.Files = append(out.Storage.Files, newFile(f.Path, mode(f.Mode), f.Content))
	}
	for _, u := range enabled {
		out.Systemd.Units = append(out.Systemd.Units, unitFile{Name: u.Name, Enabled: true, Contents: u.Text})
	}
	return render(title, out)
}
