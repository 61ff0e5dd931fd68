package containers

import (
	"slices"

	"devctl/api"
)

// safeCopies reports whether an operator may give a service its copies. running are the stack's services.
func safeCopies(s api.Service, running []api.Service) bool {
	c := s.Copies
	for target := range c.Mounts {
		if !inFile.MatchString(target) {
			return false
		}
	}
	if c.Image == "" {
		return c.Archive == "" && len(c.Mounts) == 0 && !slices.ContainsFunc(s.Volumes, func(v api.Volume) bool { return v.Part != 0 })
	}
	known := slices.ContainsFunc(running, func(now api.Service) bool { return now.Copies.Archive == c.Archive && now.Copies.Image == c.Image })
	return imageName.MatchString(c.Image) && !ownImage.MatchString(c.Image) && (c.Archive == "" || known)
}
