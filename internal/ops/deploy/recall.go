package deploy

import (
	"context"
	"fmt"

	"devctl/internal/backup"
	"devctl/internal/base/lists"
	"devctl/internal/image/pins"
	"devctl/internal/ops/compose"
	"devctl/stacks"
)

// Recalled says which images the services of a recovered stack get.
type Recalled struct {
	Saved   []pins.Saved // for Services.Saved
	Same    []string     // the services that get exactly the image that ran at the backup
	Changes []ImageChange
}

// ImageChange says what a service gets instead of the image that ran at the backup.
type ImageChange struct{ Service, Gets string }

// Recall looks for the images in a backup on this machine and in their registries.
func (own Services) Recall(ctx context.Context, spec *stacks.Spec, ran []backup.Image) (r Recalled, err error) {
	services, err := own.Load(spec, &compose.Vault{})
	if err != nil || len(services) == 0 {
		return r, err
	}

	store, err := own.Images(spec.NodeArchitecture())
	if err != nil {
		return r, err
	}
	defer store.Close()

	chooser := own.chooser(spec, store, nil)
	for _, s := range services {
		image, known := lists.Find(ran, func(i backup.Image) bool { return i.Service == s.Name })
		if !known {
			r.Changes = append(r.Changes, ImageChange{s.Name, "as in the Compose files, because the backup names no image"})
			continue
		}

		s.Source.Login = s.Login
		saved, change, err := chooser.Recall(ctx, pins.Saved(image), s.Source)
		if err != nil {
			return r, fmt.Errorf("find the image that %s ran at the backup: %w", s.Name, err)
		}
		if saved != nil {
			r.Saved = append(r.Saved, *saved)
		}
		if change == "" {
			r.Same = append(r.Same, s.Name)
		} else {
			r.Changes = append(r.Changes, ImageChange{s.Name, change})
		}
	}
	return r, nil
}
