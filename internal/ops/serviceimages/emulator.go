package serviceimages

import (
	"context"
	"slices"

	"devctl/api"
	"devctl/images"
	"devctl/internal/image/dockerfile"
)

// CheckBuilds fails if a new image needs an emulator that this machine lacks.
func CheckBuilds(ctx context.Context, store Store, architecture string, sources []images.Service, running []api.Service) error {
	for _, source := range sources {
		deployed := slices.ContainsFunc(running, func(s api.Service) bool { return s.Image == source.Ref })
		if source.Build == nil || deployed || !runsPrograms(source.Build, architecture) {
			continue
		}
		if id, err := store.ImageID(ctx, source.Ref); err == nil && id == "" { // a preview needs no Docker
			return store.CheckEmulator(ctx)
		}
	}
	return nil
}

// runsPrograms is false for a Dockerfile with mistakes, which its build reports.
func runsPrograms(b *images.Build, architecture string) bool {
	text, _ := b.Text()
	file, _ := dockerfile.Parse(text, b.Target, architecture, b.Args)
	return file.Runs
}
