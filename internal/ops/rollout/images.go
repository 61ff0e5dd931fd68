package rollout

import (
	"devctl/api"
	"devctl/internal/image/imageload"
	"devctl/units"
)

// imageMilestones returns how far each node has got with each image.
func imageMilestones(st api.Status) (milestones []string) {
	for _, n := range st.Nodes {
		for _, u := range n.Units {
			if units.IsImage(u.Name) && imageload.IsProgress(u.Message) {
				milestones = append(milestones, n.Name+" "+u.Name+" "+u.Message)
			}
		}
	}
	return milestones
}
