package ignition

import (
	"devctl/api"
	"devctl/units"
)

// Layer renders files and enabled units that a server installs apart from its node's config.
func Layer(title string, files []api.File, enabled []units.Unit) (Rendered, error) {
	var out config
	for _, f := range files {
		out.addFiles(newFile(f.Path, mode(f.Mode), f.Content))
	}
	out.enable(enabled...)
	return render(title, out)
}
