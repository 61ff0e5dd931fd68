// Package pins chooses the images of a stack's own services, so that they do not depend on the machine that deploys.
// See docs/dev/decisions/images.md.
package pins

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/distribution/reference"

	"devctl/api"
	"devctl/images"
	"devctl/internal/base/lists"
	"devctl/internal/image/dockerfile"
)

// Chooser chooses the images of one deployment.
type Chooser struct {
	Store        Store  // nil: only the stack's pins are known
	Architecture string // of the nodes
	Running      []api.Service
	Pull         bool    // names get the newest images of their registries
	Preview      bool    // nothing is downloaded
	From         *Tested // nil unless the images come from another stack
	Saved        []Saved // from Recall, for a stack that is recovered

	// Warnings say where the choice may not be what the user expects, one sentence each.
	Warnings []string

	copies map[string]localCopy
	newest map[string]lookup
}

// UnknownError means that neither the stack, nor this machine, nor a registry says what the name of an image stands for.
type UnknownError struct{ Err error }

func (e UnknownError) Error() string { return e.Err.Error() }
func (e UnknownError) Unwrap() error { return e.Err }

// Choose sets the Ref, the Origin and the Dockerfile of a service's image. After an UnknownError, Ref is a name for previews.
func (c *Chooser) Choose(ctx context.Context, s api.Service, source *images.Service) error {
	if c.copies == nil {
		c.copies, c.newest = map[string]localCopy{}, map[string]lookup{}
	}
	old := c.predecessor(s)
	w := c.want(s.Name, old, source)
	if c.From != nil {
		if promoted, err := c.promote(w, source); promoted {
			return err
		}
	}
	if restored, err := c.restore(ctx, w, source); restored {
		return err
	}
	choose := c.image
	if source.Build != nil {
		choose = c.build
	}
	err := choose(ctx, w, old, source)
	for _, pin := range source.Origin.Pins() {
		if pin.Unsure {
			c.warn("The stack uses a copy of %s that its registry has not confirmed, and keeps it until --pull. If you build it yourself, start its name with localhost/.", pin.Name)
		}
	}
	return err
}

// wanted is an image that a service names.
type wanted struct {
	service, name, login string
	volume               bool // the running image is used with a volume
	data                 bool // another version may harm the data in a volume, or run a task again
	anyPlatform          bool
	waiting              []*images.Build // the builds that need this one
}

// want describes the image of a service whose running version is old.
func (c *Chooser) want(service string, old api.Service, source *images.Service) wanted {
	// A task with the image of a database, such as its backup, needs the same version.
	volume := slices.ContainsFunc(c.Running, func(r api.Service) bool { return r.Image == old.Image && len(r.Volumes) > 0 })
	once := slices.ContainsFunc(c.Running, func(r api.Service) bool { return r.Image == old.Image && r.Trigger.Once() })
	return wanted{service: service, name: canonical(source.From), login: source.Login, volume: volume, data: volume || once}
}

// predecessor returns the running version of a service, or the zero value. A renamed service is known by its volumes.
func (c *Chooser) predecessor(s api.Service) (old api.Service) {
	mounted := func(v api.Volume) bool {
		return slices.ContainsFunc(s.Volumes, func(own api.Volume) bool { return own.Name == v.Name })
	}
	for _, r := range c.Running {
		if r.Name == s.Name {
			return r
		}
		if slices.ContainsFunc(r.Volumes, mounted) && (old.Name == "" || r.Trigger == nil) {
			old = r
		}
	}
	return old
}

// pinned returns the stack's pin of a name, or nil. It prefers that of the service itself.
func (c *Chooser) pinned(name string, old api.Service) *api.Pin {
	for _, s := range append([]api.Service{old}, c.Running...) {
		for _, pin := range s.Origin.Pins() {
			if pin.Name == name && pin.ID != "" {
				return &pin
			}
		}
	}
	return nil
}

// image chooses an image that is not built.
func (c *Chooser) image(ctx context.Context, w wanted, old api.Service, source *images.Service) error {
	source.Ref = source.From
	own := assume(w, old.Image)
	if old.Origin != nil {
		own = old.Origin.Image
	}
	before := own
	if own == nil || own.Name != w.name {
		before = c.pinned(w.name, old)
	}
	pin, err := c.pin(ctx, w, before)
	if err != nil {
		return err
	}
	if pin.Assumed {
		c.warn("Service %s keeps its running image, which may not be %s. --pull replaces it.", w.service, w.name)
	}
	source.Ref, source.Origin = old.Image, &api.Origin{Image: &pin}
	if own == nil || own.ID != pin.ID {
		source.Ref = images.ServiceRef(shortName(w.name), pin.ID) // services with the same image share it
	}
	return nil
}

// build chooses the bases of an image that is built.
func (c *Chooser) build(ctx context.Context, w wanted, old api.Service, source *images.Service) error {
	file, found, err := c.readBuild(w.service, source.Build)
	if err != nil {
		return err
	}
	if err := c.checkFlaws(w.service, "is built with", found.Flaws); err != nil {
		return err
	}

	sources := found.Hash
	source.Ref, source.Origin = images.ServiceRef(w.service, sources), &api.Origin{Sources: sources}
	unchanged := builtFrom(old, sources)
	unpinned := !slices.ContainsFunc(old.Origin.Pins(), func(p api.Pin) bool { return p.ID != "" })
	ofOther := func(base dockerfile.Base) bool { return inputOf(source.Build, base.Name).Build != nil }
	if unchanged && unpinned && !slices.ContainsFunc(file.Bases, ofOther) && (!c.Pull || len(file.Bases) == 0) {
		source.Ref = old.Image
		for _, base := range file.Bases { // they stay unknown
			source.Origin.Bases = append(source.Origin.Bases, api.Pin{Name: canonical(base.Name)})
		}
		return nil
	}
	names := make([]string, len(file.Bases))
	for i, base := range file.Bases {
		if names[i], err = c.addBase(ctx, w, old, source, file, base); err != nil {
			return err
		}
	}
	if ids := lists.Map(source.Origin.Bases, func(p api.Pin) string { return p.ID }); len(ids) > 0 {
		source.Ref += "-" + api.HashOf(strings.Join(ids, " "))[:8]
		source.Dockerfile = file.Replace(names)
	}
	sameID := func(a, b api.Pin) bool { return a.ID == b.ID }
	if unchanged && slices.EqualFunc(old.Origin.Pins(), source.Origin.Bases, sameID) {
		source.Ref = old.Image // a promotion or an earlier release may have named it
	}
	return nil
}

// nameInBuild returns the name under which Docker finds exactly the pinned image.
func nameInBuild(base dockerfile.Base, pin api.Pin) string {
	switch {
	case pin.Local:
		return base.Name
	case base.OwnPlatform:
		return images.AtDigest(pin.Name, pin.Digest)
	}
	return images.AtDigest(pin.Name, pin.Manifest)
}

func (c *Chooser) warn(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(c.Warnings, text) {
		c.Warnings = append(c.Warnings, text)
	}
}

// canonical returns the shortest spelling of a name. It adds no tag, because the name may be an ID.
func canonical(name string) string {
	parsed, err := reference.ParseNormalizedNamed(name)
	if err != nil {
		return name
	}
	return strings.TrimSuffix(reference.FamiliarString(parsed), ":latest")
}

// shortName returns the last part of an image's name, without its tag.
func shortName(name string) string {
	name, _, _ = strings.Cut(path.Base(name), "@")
	name, _, _ = strings.Cut(name, ":")
	return name
}
