package planview

import (
	"strings"

	"devctl/images"
)

// packageLines says which packages change in which image, with one line for each image.
func (p Plan) packageLines() []string {
	var lines []string
	last := ""
	for _, changed := range p.Packages {
		change := changed.Name + " " + changed.Old + " → " + changed.New
		if changed.Image == last {
			lines[len(lines)-1] += ", " + change
			continue
		}
		last = changed.Image
		title := changed.Image + " image: "
		if changed.Image == images.Common {
			title = "all images on " + images.Bookworm + ": "
		} else if suite, all := strings.CutSuffix(changed.Image, ":"+images.Common); all {
			title = "all images on " + suite + ": "
		}
		lines = append(lines, title+change)
	}
	return lines
}

// packagesText joins the lines as a Markdown list.
func (p Plan) packagesText() string {
	if len(p.Packages) == 0 {
		return ""
	}
	return "\nNewer Debian packages:\n\n- " + escaped(strings.Join(p.packageLines(), "\n- ")) + "\n"
}
