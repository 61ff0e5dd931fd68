package serviceimages

import (
	"context"
	"fmt"
	"slices"

	"devctl/api"
	"devctl/images"
	"devctl/internal/ops/compose"
)

// coveredFolder is a folder of a new image over which an existing anonymous volume is mounted.
type coveredFolder struct {
	service int // index
	volume  api.Volume
	known   bool   // this machine has the running image
	before  string // the hash of the folder in it
}

// coveredFolders reads the running images. It must come before the builds, which replace them on this machine.
func (v Inheritance) coveredFolders(ctx context.Context, services []api.Service, sources []images.Service) (out []coveredFolder) {
	if v.Build == nil {
		return nil
	}
	for i, s := range services {
		old := v.Running.Service(s.Name)
		if old == nil || old.Image == s.Image || sources[i].Build == nil {
			continue
		}
		for _, volume := range old.Volumes {
			if volume.Name == compose.VolumeFor(s.Name, volume.Target) && !volume.NoCopy && volume.Part == 0 {
				before, err := v.Store.HashFolder(ctx, v.Spec.Stack, old.Image, volume.Target)
				out = append(out, coveredFolder{service: i, volume: volume, known: err == nil, before: before})
			}
		}
	}
	return out
}

// warnOfHidden returns a warning for each folder whose new files a service will not see.
func (v Inheritance) warnOfHidden(ctx context.Context, services []api.Service, folders []coveredFolder) (warnings []string) {
	for _, f := range folders {
		s := services[f.service]
		if !slices.ContainsFunc(s.Volumes, func(kept api.Volume) bool { return kept.Name == f.volume.Name }) {
			continue
		}
		now, err := v.Store.HashFolder(ctx, v.Spec.Stack, s.Image, f.volume.Target)
		if err != nil || now == "" || now == f.before { // a missing warning must not stop a deployment
			continue
		}
		changed := "have changed"
		if !f.known {
			changed = "may have changed"
		}
		warnings = append(warnings, fmt.Sprintf("warning: The files in %s %s in the image of %s, but the stack's volume %s "+
			"hides them. To get the image's files, remove %[1]s from the service's volumes and the Dockerfile's VOLUME.",
			f.volume.Target, changed, s.Name, f.volume.Name))
	}
	return warnings
}
