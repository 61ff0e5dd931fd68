package rollout

import (
	"devctl/api"
	"devctl/internal/image/imageload"
	"devctl/units"
)

// imageMilestones returns how far each node has got with each image.
func imageMilestones(st api.Status) []string { return logged(st, units.IsImage, imageload.Progress) }
