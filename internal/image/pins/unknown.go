package pins

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"devctl/api"
)

// A stored service may have no origin, or pins without an ID, because devctl 0.1 recorded neither. Another image could
// be a new major version of a database. So a service with data keeps what it has until --pull.

// assume returns a pin for the image of a running service without an origin, or nil if the service can get another image.
func assume(w wanted, running string) *api.Pin {
	if !w.data || shortName(running) != shortName(w.name) || strings.Contains(w.name, "@") {
		return nil
	}
	return &api.Pin{Name: w.name, Assumed: true}
}

// isUnknown reports whether the stack does not know which image a pin stands for.
func isUnknown(p api.Pin) bool { return p.ID == "" }

// base is pin for a base of a build. If the running one is unknown, a service with a volume gets this machine's copy.
func (c *Chooser) base(ctx context.Context, w wanted, old api.Service) (api.Pin, error) {
	unknown := old.Origin == nil || slices.ContainsFunc(old.Origin.Pins(), func(p api.Pin) bool { return p.Name == w.name && isUnknown(p) })
	if !unknown || !w.volume || c.Pull || c.Store == nil || strings.Contains(w.name, "@") {
		return c.pin(ctx, w, c.pinned(w.name, old))
	}
	here, err := c.local(ctx, w)
	if err != nil {
		return api.Pin{}, err
	}
	if here.ID == "" {
		return api.Pin{}, fmt.Errorf("build service %s: its volume may need the version of %s that it was built on. The stack does not know it, and this machine has no copy: "+
			"write that version's digest in the Dockerfile, or add --pull to take the newest one", w.service, w.name)
	}
	c.warn("Service %s is built on this machine's copy of %s, which may not be the one of its last build. --pull takes the newest one.", w.service, w.name)
	return here.Pin, nil
}
