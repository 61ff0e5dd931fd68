package serviceimages

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"devctl/api"
	"devctl/images"
	"devctl/internal/image/bindmounts"
	"devctl/internal/kinds/services/containers"
	"devctl/internal/ops/compose"
)

// NameCopies gives a service the image of the files that it mounts.
func NameCopies(ctx context.Context, s *compose.Service) error {
	if len(s.Parts) == 0 {
		return nil
	}
	content, err := bindmounts.Pack(ctx, io.Discard, s.Parts)
	if err != nil {
		return fmt.Errorf("read the files that service %s mounts: %w", s.Name, err)
	}
	s.Copies.Image = images.CopiesRef(s.Name, content)
	s.Source.Mounted = &images.Service{Stack: s.Source.Stack, Name: s.Name, Ref: s.Copies.Image, Copies: new(s.Parts)}
	return nil
}

// addVolumes gives services a volume for each VOLUME of their images. It returns what the user should know, one sentence each.
func (v Inheritance) addVolumes(ctx context.Context, services []api.Service, sources []images.Service) (notes []string, _ error) {
	var refusals []error
	for i := range services {
		s := &services[i]
		if s.Trigger != nil { // each run is a new container, as with `docker compose run`
			continue
		}
		old := cmp.Or(v.Running.Service(s.Name), &api.Service{})
		folders, err := v.declared(ctx, *s, sources[i], *old)
		if err != nil {
			return nil, err
		}
		for _, folder := range folders {
			note, err := v.addVolume(s, *old, path.Clean("/"+folder))
			refusals = append(refusals, err)
			if note != "" {
				notes = append(notes, fmt.Sprintf("The image of %s has the VOLUME %s, %s.", s.Name, folder, note))
			}
		}
	}
	return notes, errors.Join(refusals...)
}

// declared returns the folders that a service's image names. If they are unknown, it returns those of the running version.
func (v Inheritance) declared(ctx context.Context, s api.Service, source images.Service, old api.Service) (folders []string, _ error) {
	if s.Origin != nil && s.Origin.Image != nil && s.Origin.Image.ID != "" {
		return s.Origin.Image.Volumes, nil
	}
	if v.Store != nil && s.Origin != nil {
		id, err := v.Store.ImageID(ctx, s.Image)
		builds := err == nil && id == "" && v.Build != nil && source.Build != nil && old.Image != s.Image
		if builds {
			err = v.Build(source)
		}
		if err != nil {
			return nil, err
		}
		if id != "" || builds {
			return v.Store.ImageVolumes(ctx, s.Image)
		}
	}
	for _, volume := range old.Volumes {
		if volume.Name == containers.VolumeFor(s.Name, volume.Target) {
			folders = append(folders, volume.Target)
		}
	}
	return folders, nil
}

// addVolume gives a service the volume for one folder. It refuses if the folder would be empty after each restart. It
// returns the end of a note, or "".
func (v Inheritance) addVolume(s *api.Service, old api.Service, folder string) (string, error) {
	if mountsAt(*s, folder) {
		return "", nil
	}

	volume := api.Volume{Name: containers.VolumeFor(s.Name, folder), Target: folder, PerInstance: s.Instances > 1}
	had := slices.ContainsFunc(old.Volumes, func(o api.Volume) bool { return o.Name == volume.Name })
	if why, keep := v.obstacle(*s, old, folder); why != "" {
		const text = "deploy service %s: its image keeps data in the VOLUME %s, but %s. " +
			"To keep that data, %s. If it may be lost at each restart, write `tmpfs: [%[2]s]`"
		return "", fmt.Errorf(text, s.Name, folder, why, keep)
	}

	s.Volumes, s.StartFirst = append(s.Volumes, volume), false
	if had {
		return "", nil
	}
	return "which becomes the volume " + volume.Name + " and ties each instance to its node", nil
}

// obstacle returns why a service does not simply get a volume for a folder, and how it can get one.
func (v Inheritance) obstacle(s, old api.Service, folder string) (why, keep string) {
	write := "write `volumes: [" + folder + "]`"
	// A service that runs without the volume only gets it if that costs no restart and no failover.
	free := old.Name == "" || mountsAt(old, folder) || old.Image != s.Image && len(s.Volumes) > 0 && s.Instances == 1
	switch {
	case !v.Spec.HasDisks():
		return "the stack has no disks", "set devctl:nodes.data.disk in the spec, for example to 20GiB, and run `devctl up`"
	case s.Global || s.Autoscale != nil:
		return "a volume rules out autoscale and global", "give the service a fixed number of replicas"
	case s.StartFirst && s.Order != api.OrderOfStack: // two versions only share the volumes that their file lists
		return "two versions would share it with start-first", "use stop-first, or " + write + " if sharing is safe"
	case !free:
		return "the service runs without a volume there", "save it with `devctl cp`, and " + write + ", which starts empty"
	}
	return "", ""
}

// mountsAt reports whether a service mounts something at a folder.
func mountsAt(s api.Service, folder string) bool {
	is := func(mount string) bool {
		target, _, _ := strings.Cut(mount, ":")
		return path.Clean(target) == folder
	}
	for target := range s.Copies.Mounts {
		if is(target) {
			return true
		}
	}
	return slices.ContainsFunc(s.Tmpfs, is) || slices.ContainsFunc(s.Stored(), func(v api.Volume) bool { return is(v.Target) }) ||
		slices.ContainsFunc(s.Files, func(f api.File) bool { return is(f.Path) })
}
