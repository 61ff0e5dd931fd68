package containers

import (
	"context"
	"fmt"
	"slices"

	"devctl/api"
	"devctl/internal/image/copies"
	"devctl/internal/kinds/kind"
)

func unpackCopies(ctx context.Context, c kind.Call) error { return copies.Unpack(ctx, c.Args[0]) }

func mergeCopy(ctx context.Context, c kind.Call) error {
	var uid, gid int
	if _, err := fmt.Sscanf(c.Args[2], "%d:%d", &uid, &gid); err != nil {
		return fmt.Errorf("read the owner %q: %w", c.Args[2], err)
	}
	return copies.Merge(ctx, c.Args[0], c.Args[1], uid, gid, c.Log)
}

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
