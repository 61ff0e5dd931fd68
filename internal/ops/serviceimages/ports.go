package serviceimages

import (
	"context"
	"fmt"
	"slices"

	"devctl/api"
	"devctl/images"
	"devctl/internal/ops/compose"
)

// expose gives services without ports those of their images. It returns the services whose ports it has guessed.
func (v Inheritance) expose(ctx context.Context, services []api.Service, sources []images.Service) (guessed []string, _ error) {
	for i, source := range sources {
		s := &services[i]
		if s.Trigger != nil || len(s.Ports) > 0 {
			continue
		}
		if v.Store == nil {
			keepPorts(s, v.Running)
			continue
		}
		ports, known, err := imagePorts(ctx, v.Store, *s)
		switch {
		case err != nil, known:
		case v.Build != nil:
			if err = v.Build(source); err == nil {
				ports, err = v.Store.ImagePorts(ctx, s.Image)
			} else if keepPorts(s, v.Running) { // only the stack has the image
				err = ctx.Err()
			}
		case !keepPorts(s, v.Running):
			guessed = append(guessed, s.Name)
		}
		if err != nil {
			return nil, err
		}
		for _, port := range ports {
			s.Ports = append(s.Ports, api.ServicePort{Target: port})
		}
		s.AddSitePorts()
	}
	return guessed, nil
}

// aimChecks gives the checks by path the ports that visitors reach, now that those of the images are known.
func aimChecks(services []api.Service) {
	for i, s := range services {
		if s.Check != nil && s.Check.Host != "" {
			services[i].Check = compose.AsVisitor(s, *s.Check)
		}
	}
}

// imagePorts returns the ports that a service's image exposes, and whether its pin or this machine knows them.
func imagePorts(ctx context.Context, store Store, s api.Service) (ports []int, known bool, err error) {
	if s.Origin == nil {
		return nil, false, nil
	}
	if pin := s.Origin.Image; pin != nil && pin.ID != "" {
		return pin.Ports, true, nil
	}
	if id, err := store.ImageID(ctx, s.Image); err != nil || id == "" {
		return nil, false, err
	}
	ports, err = store.ImagePorts(ctx, s.Image)
	return ports, true, err
}

// WarnOfServers names the tasks that look like servers. A deployment would wait for their end.
func WarnOfServers(ctx context.Context, store Store, services []api.Service, log func(string)) {
	for _, s := range services {
		if !s.Trigger.Once() || s.Command != nil || s.Entrypoint != nil {
			continue
		}
		if ports, _, _ := imagePorts(ctx, store, s); len(ports) > 0 { // it may not be built yet
			log(fmt.Sprintf("warning: devctl waits until %s ends, but its image exposes port %d. If it is a server, give it restart: always.", s.Name, ports[0]))
		}
	}
}

// keepPorts assumes that a service's image exposes the unpublished ports of the running version. It reports whether this version
// has the same image.
func keepPorts(s *api.Service, running *api.Deployment) bool {
	old := running.Service(s.Name)
	if old == nil && running != nil { // it may have another name now
		if i := slices.IndexFunc(running.Services, func(r api.Service) bool { return r.Image == s.Image && r.Trigger == nil }); i >= 0 {
			old = &running.Services[i]
		}
	}
	if old == nil {
		return false
	}
	s.Ports = slices.DeleteFunc(slices.Clone(old.Ports), func(p api.ServicePort) bool { return p.Published > 0 })
	return old.Image == s.Image
}
