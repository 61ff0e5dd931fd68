package docker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"

	"devctl/api"
	"devctl/images"
	"devctl/internal/base/lists"
)

// MakeImage ensures that Docker has an image under the name that it has on the nodes.
func (e *Engine) MakeImage(ctx context.Context, image images.Service, log func(string)) error {
	if image.Build == nil && image.Copies == nil {
		from, err := e.fetch(ctx, image)
		if err != nil {
			return err
		}
		return e.Call(ctx, fmt.Sprintf("tag image %q", image.From), func(ctx context.Context) error {
			if err := e.tag(ctx, from, image.Ref); err != nil {
				return err
			}
			return e.claim(ctx, image.Stack+"."+image.Name, image.Ref) // services may use different versions of one image
		})
	}
	exists, err := e.ImageExists(ctx, image.Ref)
	if err != nil {
		return err
	}
	if !exists && image.Copies != nil {
		if err := e.importCopies(ctx, image, log); err != nil {
			return err
		}
	} else if !exists {
		if err := e.buildService(ctx, image, log); err != nil {
			return err
		}
	}
	return e.Call(ctx, fmt.Sprintf("tag image %q", image.Ref), func(ctx context.Context) error { return e.claim(ctx, image.Stack, image.Ref) })
}

// buildService builds the image of a service, after the images that it uses.
func (e *Engine) buildService(ctx context.Context, image images.Service, log func(string)) error {
	if found, err := e.tagSameBuild(ctx, image.Ref); err != nil || found {
		return err
	}
	if err := e.makeInputs(ctx, image, log); err != nil {
		return err
	}
	go e.openPort(ctx) // the image leaves through it next, and a tunnel takes a moment to start
	started, title := time.Now(), image.Build.Title()
	if err := e.buildOnBases(ctx, image); err != nil {
		return fmt.Errorf("build the image of %s: %w", title, err)
	}
	if image.Stale() { // later deployments of the old sources would take this image
		return errors.Join(fmt.Errorf("build the image of %s: its files have changed meanwhile; "+
			"try again, and add files that keep changing to .dockerignore", title), e.removeTag(ctx, image.Ref))
	}
	log(fmt.Sprintf("image of %s: built in %s", title, Seconds(started)))
	return nil
}

// tagSameBuild gives the name ref to an image from the same sources and bases, and reports whether Docker has one.
// Their hash is the tag, for all services and environments.
func (e *Engine) tagSameBuild(ctx context.Context, ref string) (bool, error) {
	_, version, _ := strings.Cut(strings.TrimSuffix(ref, api.EnvironmentTag), ":")
	pattern := images.ServicesRepository + "*:" + version
	same, err := e.ListImages(ctx, pattern, pattern+api.EnvironmentTag)
	for _, other := range same {
		// It may be for another processor, or another command may just remove it.
		if usable, _ := e.ImageExists(ctx, other.ID); usable && e.tag(ctx, other.ID, ref) == nil {
			return true, nil
		}
	}
	return false, err
}

func (e *Engine) makeInputs(ctx context.Context, image images.Service, log func(string)) error {
	if image.Inputs == nil {
		return nil
	}
	refs := lists.Map(*image.Inputs, func(input images.Service) string { return input.Ref })
	if err := e.LeaseImages(ctx, refs); err != nil {
		return err
	}
	for _, input := range *image.Inputs {
		if err := e.MakeImage(ctx, input, log); err != nil {
			return err
		}
	}
	return nil
}

// fetch returns a name under which Docker has the pinned version of an image. It pulls by digest, so the user's tags stay.
func (e *Engine) fetch(ctx context.Context, image images.Service) (string, error) {
	if image.Origin == nil {
		return image.From, nil
	}
	if exists, err := e.ImageExists(ctx, image.Ref); err != nil || exists {
		return image.Ref, err
	}
	pin := *image.Origin.Image
	if err := e.checkStored(ctx, pin); err == nil || pin.Manifest == "" {
		return pin.Name, err
	}
	name := images.AtDigest(pin.Name, pin.Manifest)
	if err := e.Pull(ctx, name, image.Login); err != nil {
		return "", fmt.Errorf("%w\n%s", err, goneHint)
	}
	return name, nil
}

const goneHint = "If the registry no longer has the stack's version of an image, `devctl deploy --pull` takes the newest one."

// checkStored checks that a name stands for the pinned image on this machine.
func (e *Engine) checkStored(ctx context.Context, pin api.Pin) error {
	stored, err := e.StoredImage(ctx, pin.Name)
	if err == nil && (stored.ID == "" || stored.ID != pin.ID) {
		err = fmt.Errorf("this machine does not have the stack's version of image %q: load it, or get another version and run `devctl deploy --pull`", pin.Name)
	}
	return err
}

// buildOnBases builds an image on its pinned bases.
func (e *Engine) buildOnBases(ctx context.Context, image images.Service) error {
	for _, pin := range image.Origin.Pins() {
		if pin.Local && !strings.HasPrefix(pin.Name, images.InputPin) { // the Dockerfile has no digest for it
			if err := e.checkStored(ctx, pin); err != nil {
				return err
			}
		}
	}
	b := *image.Build
	b.Inline = cmp.Or(image.Dockerfile, b.Inline)
	err := e.buildImage(ctx, image.Ref, b)
	if err != nil && goneBase.MatchString(err.Error()) {
		err = fmt.Errorf("%w\n%s", err, goneHint)
	}
	return err
}

var goneBase = regexp.MustCompile(`@sha256:[0-9a-f]{64}"?:? not found`)
