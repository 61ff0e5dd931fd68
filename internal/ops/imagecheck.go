package ops

import (
	"cmp"
	"context"

	"devctl/api"
	"devctl/images"
)

// checkReader returns the HEALTHCHECK of an image, and whether this machine has the image.
type checkReader func(images.Service) (check *api.HealthCheck, known bool, err error)

// storedChecks reads the images on this machine. If it may, it first builds a missing one.
func (v imageVolumes) storedChecks(ctx context.Context) checkReader {
	return func(image images.Service) (*api.HealthCheck, bool, error) {
		if v.store == nil {
			return nil, false, nil
		}
		id, err := v.store.ImageID(ctx, image.Ref)
		if err == nil && id == "" {
			if v.build == nil {
				return nil, false, nil
			}
			err = v.build(image)
		}
		if err != nil {
			return nil, false, err
		}
		check, err := v.store.ImageCheck(ctx, image.Ref)
		return check, err == nil, err
	}
}

// inheritChecks gives services without a check that of their image. An unknown image is assumed to have the check of the running one.
// An image that an older devctl has deployed without its check stays so, because an upgrade restarts nothing.
func inheritChecks(services []api.Service, sources []images.Service, running *api.Deployment, read checkReader) error {
	for i := range services {
		s, use := &services[i], sources[i].Check
		if s.Trigger != nil || s.Health != nil || s.Check != nil {
			continue
		}
		old := cmp.Or(running.Service(s.Name), &api.Service{})
		before, same := cmp.Or(old.Origin, &api.Origin{}), old.Image == s.Image
		own := before.Check
		unchecked := old.Health == nil && old.Check == nil && !before.CheckOff && use == images.CheckUse{}
		switch {
		case use.Off:
			own = nil
		case same && (own != nil || unchecked), s.Origin == nil:
		default:
			check, known, err := read(sources[i])
			if err != nil && !same { // otherwise, it is enough that the stack has the image
				return err
			}
			if known {
				own = check
			}
		}
		if s.Health = use.Apply(own); s.Origin != nil {
			s.Origin = new(*s.Origin) // the running deployment may share it
			s.Origin.Check, s.Origin.CheckOff = own, use.Off
		}
	}
	return nil
}
