package pins

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"devctl/api"
)

// adopt returns a pin for a running image without one, or nil if the service should get another image. devctl 0.1 stored no
// tags, so an image that differs can mean that the tag has moved, or that the Compose file names another tag.
func (c *Chooser) adopt(ctx context.Context, w wanted, running string) (_ *api.Pin, err error) {
	if running == "" || shortName(running) != shortName(w.name) {
		return nil, nil
	}
	var here localCopy
	if c.Store != nil {
		if here, err = c.local(ctx, w); err != nil {
			return nil, err
		}
		if namedAfter(running, here.ID, here.Digest, here.dockerID) {
			return &here.Pin, nil
		}
		if !here.Local {
			if pin, err := c.Store.Resolve(ctx, w.name, w.login, c.Architecture); err == nil && namedAfter(running, pin.ID, pin.Digest) {
				return &pin, nil
			}
		}
	}
	var names []string // for which this machine has deployed the image
	for name, ref := range c.Recorded {
		if ref == running {
			names = append(names, canonical(name))
		}
	}
	same := slices.Contains(names, w.name)
	switch {
	case same && !here.Local:
		return &api.Pin{Name: w.name}, nil
	case !w.data, !same && len(names) > 0, strings.Contains(w.name, "@"):
		return nil, nil
	}
	return &api.Pin{Name: w.name, Assumed: true}, nil
}

// base is pin for a base of a build. devctl 0.1 stored no bases, so a service with a volume gets the copy on this machine.
func (c *Chooser) base(ctx context.Context, w wanted, old api.Service) (api.Pin, error) {
	unknown := old.Origin == nil || slices.ContainsFunc(old.Origin.Pins(), func(p api.Pin) bool { return p.Name == w.name && p.ID == "" })
	if !unknown || !w.volume || c.Pull || c.Store == nil || strings.Contains(w.name, "@") {
		return c.pin(ctx, w, c.pinned(w.name, old))
	}
	here, err := c.local(ctx, w)
	if err != nil {
		return api.Pin{}, err
	}
	if here.ID == "" {
		return api.Pin{}, fmt.Errorf("build service %s: its volume may need the version of %s that an older devctl used, and this machine has no copy: "+
			"write that version's digest in the Dockerfile, or add --pull to take the newest one", w.service, w.name)
	}
	c.warn("Service %s is built on this machine's copy of %s, which may not be the one that an older devctl used. --pull takes the newest one.", w.service, w.name)
	return here.Pin, nil
}

// namedAfter reports whether an image on the nodes has its name from one of the digests.
func namedAfter(ref string, digests ...string) bool {
	_, version, _ := strings.Cut(ref, ":")
	return version != "" && slices.ContainsFunc(digests, func(digest string) bool { return strings.HasPrefix(digest, "sha256:"+version) })
}
