package rollout

import (
	"slices"

	"devctl/api"
	"devctl/internal/image/imageload"
	"devctl/units"
)

// imagesMoved reports whether a node has got ahead with an image between two statuses.
func imagesMoved(before, after api.Status) bool {
	known := imageProgress(before)
	return slices.ContainsFunc(imageProgress(after), func(line string) bool { return !slices.Contains(known, line) })
}

func imageProgress(st api.Status) (lines []string) {
	for _, n := range st.Nodes {
		for _, u := range n.Units {
			if units.IsImage(u.Name) && imageload.IsProgress(u.Message) {
				lines = append(lines, n.Name+" "+u.Name+" "+u.Message)
			}
		}
	}
	return lines
}
