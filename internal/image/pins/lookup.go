package pins

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"devctl/api"
	"devctl/images"
	"devctl/internal/base/arch"
	"devctl/internal/image/registry"
)

// Registries says what names stand for: a registry.Client.
type Registries interface {
	Resolve(ctx context.Context, image, login, architecture string) (api.Pin, error)
}

// Store knows the images of this machine and of registries.
type Store interface {
	Registries
	// StoredImage describes an image on this machine. Its ID is empty if there is none for the nodes' processor.
	StoredImage(ctx context.Context, name string) (images.Stored, error)
	// Pull downloads an image. login is USER:PASSWORD, or empty for the logins of Docker's user.
	Pull(ctx context.Context, ref, login string) error
}

// pin returns what a name stands for in this deployment. before is the stack's pin, or nil.
func (c *Chooser) pin(ctx context.Context, w wanted, before *api.Pin) (api.Pin, error) {
	switch {
	case before != nil && (c.Store == nil || !before.Local && !c.Pull):
		return *before, nil
	case c.Store == nil:
		return api.Pin{}, UnknownError{errors.New("no registry was asked")}
	case before != nil && before.Digest != "":
		return c.fromRegistry(ctx, w)
	}
	here, err := c.local(ctx, w)
	switch {
	case err != nil:
		return api.Pin{}, err
	case before != nil && before.Unsure && (here.Unsure || !here.Local):
		return c.followUnsure(ctx, w, *before, here.Pin)
	case before != nil && before.Local:
		here.Unsure = false // the name is known to be that of a local image
		return c.followLocal(ctx, w, *before, here.Pin)
	case here.Local && !(here.Unsure && c.Pull):
		return here.Pin, nil
	}
	pin, err := c.fromRegistry(ctx, w)
	if err != nil && here.ID != "" && (!c.Pull || here.Unsure && before == nil && !w.data) && ctx.Err() == nil {
		c.warn("The registry does not provide %s now, so the stack gets this machine's copy, which may be old.", w.name)
		return here.Pin, nil
	}
	if here.foreign && (errors.Is(err, registry.ErrNotFound) || err != nil && !c.Preview) && ctx.Err() == nil {
		return pin, fmt.Errorf("this machine's %w; %v", c.otherProcessor(w), err)
	}
	return pin, err
}

// followLocal is pin for a name whose image came from a user's Docker. A new build replaces it.
func (c *Chooser) followLocal(ctx context.Context, w wanted, before, here api.Pin) (api.Pin, error) {
	switch {
	case here.ID == "":
		return before, nil
	case c.Pull && !here.Local:
		return c.fromRegistry(ctx, w)
	case c.Pull || here.ID == before.ID:
		return here, nil
	case !here.Local || w.data && here.Created.Before(before.Created):
		c.warn("Service %s keeps its version of %s, because the one on this machine is not a newer build. --pull replaces it.", w.service, w.name)
		return before, nil
	}
	return here, nil
}

// followUnsure is pin for a name whose image may be a user's build, or a cached copy from a registry.
func (c *Chooser) followUnsure(ctx context.Context, w wanted, before, here api.Pin) (api.Pin, error) {
	if !c.Pull {
		if here.ID == before.ID {
			return here, nil // the registry may have confirmed it now
		}
		return before, nil
	}
	pin, err := c.fromRegistry(ctx, w)
	switch {
	case err == nil || ctx.Err() != nil:
		return pin, err
	case here.Unsure && !here.Created.Before(before.Created):
		return here, nil
	}
	c.warn("Service %s keeps its version of %s, because neither the registry nor this machine provides a newer one.", w.service, w.name)
	return before, nil
}

// localCopy is an image on this machine.
type localCopy struct {
	api.Pin
	foreign bool // there is one, but only for other processors
}

// local returns this machine's image of a name. Its ID is empty if there is none.
func (c *Chooser) local(ctx context.Context, w wanted) (localCopy, error) {
	if known, found := c.copies[w.name]; found {
		return known, nil
	}
	stored, err := c.Store.StoredImage(ctx, w.name)
	if err != nil || stored.ID == "" {
		return localCopy{foreign: stored.Foreign}, err
	}
	unsure := false
	if stored.MaybeBuilt && strings.HasPrefix(w.name, "localhost/") {
		stored.Digest = ""
	} else if stored.MaybeBuilt && stored.Digest != "" {
		if _, err := c.Store.Resolve(ctx, images.AtDigest(w.name, stored.Digest), w.login, c.Architecture); err != nil {
			stored.Digest, unsure = "", !errors.Is(err, registry.ErrNotFound)
		}
	}
	here := localCopy{Pin: pinOf(w.name, stored)}
	here.Unsure = unsure
	c.copies[w.name] = here
	return here, ctx.Err()
}

func pinOf(name string, stored images.Stored) api.Pin {
	pin := api.Pin{Name: name, ID: stored.ID, Digest: stored.Digest, Manifest: stored.Digest, Ports: stored.Ports, Volumes: stored.Volumes}
	if stored.Digest == "" {
		pin.Local, pin.Created = true, stored.Created.UTC().Truncate(time.Second)
	}
	return pin
}

type lookup struct {
	pin api.Pin
	err error
}

// fromRegistry returns the newest image of a name.
func (c *Chooser) fromRegistry(ctx context.Context, w wanted) (api.Pin, error) {
	key := w.name + " " + w.login
	found, known := c.newest[key]
	if !known {
		found.pin, found.err = c.Store.Resolve(ctx, w.name, w.login, c.Architecture)
		if found.err != nil && !c.Preview { // Docker may have a mirror, a proxy or a certificate for the registry
			found.pin, found.err = c.download(ctx, w)
		}
		c.newest[key] = found
	}
	switch {
	case ctx.Err() != nil:
		return api.Pin{}, ctx.Err()
	case found.err != nil:
		return api.Pin{}, UnknownError{found.err}
	case found.pin.ID == "" || found.pin.Manifest == "" && !w.anyPlatform:
		return api.Pin{}, c.otherProcessor(w)
	}
	return found.pin, nil
}

func (c *Chooser) otherProcessor(w wanted) error {
	return arch.Errorf("image %q of service %s is for another processor than that of the nodes (%s): "+
		"choose one that has this platform, or build it with `docker build --platform linux/%[3]s`", w.name, w.service, c.Architecture)
}

func (c *Chooser) download(ctx context.Context, w wanted) (api.Pin, error) {
	if err := c.Store.Pull(ctx, w.name, w.login); err != nil {
		return api.Pin{}, err
	}
	stored, err := c.Store.StoredImage(ctx, w.name)
	return pinOf(w.name, stored), err
}
