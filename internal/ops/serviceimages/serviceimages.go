// Package serviceimages gives services what their images declare, and copies images from another stack.
package serviceimages

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"devctl/api"
	"devctl/images"
	"devctl/internal/image/bundle"
	"devctl/internal/image/dockerfile"
	"devctl/internal/image/pins"
	"devctl/internal/kinds/services/containers"
	"devctl/internal/ops"
	"devctl/stacks"
	"devctl/units"
)

// Store has the images of this machine, and gives them to the nodes of a stack.
type Store interface {
	pins.Store
	bundle.Source
	// ImageID returns the ID of an image, or "" if this machine does not have it.
	ImageID(ctx context.Context, ref string) (string, error)
	// ImagePorts returns the TCP ports that an image on this machine exposes, sorted.
	ImagePorts(ctx context.Context, ref string) ([]int, error)
	// ImageCheck returns the HEALTHCHECK of an image on this machine, or nil.
	ImageCheck(ctx context.Context, ref string) (*api.HealthCheck, error)
	// ImageVolumes returns the folders that an image on this machine names with VOLUME, sorted.
	ImageVolumes(ctx context.Context, ref string) ([]string, error)
	// ImageProcess returns what an image on this machine runs.
	ImageProcess(ctx context.Context, ref string) (images.Process, error)
	// LeaseImages keeps other commands from removing images until Close.
	LeaseImages(ctx context.Context, refs []string) error
	// Builder describes what builds images on this machine.
	Builder(ctx context.Context) (dockerfile.Builder, error)
	// CheckEmulator returns an *arch.Error if builds cannot run programs for the nodes' processor.
	CheckEmulator(ctx context.Context) error
	MakeImage(ctx context.Context, image images.Service, log func(string)) error
	BuildImages(ctx context.Context, base images.Image, others []images.Image, log func(string)) error
	// PackageList returns dpkg's list of the packages in an image.
	PackageList(ctx context.Context, stack, ref string) ([]byte, error)
	ProvideServices(ctx context.Context, stack string, set *images.Set, wanted []images.Service, used func() ([]string, error), log func(string)) error
	// DeployedID returns the ID of an image that a stack on this machine has, or "". SaveDeployed writes its archive.
	DeployedID(ctx context.Context, stack, ref string) (string, error)
	SaveDeployed(ctx context.Context, stack, ref string, w io.Writer) error
	LoadImage(ctx context.Context, archive io.Reader) error
	Close() error
}

// Inheritance gives services what their images declare: ports, a health check, volumes and facts about a database.
type Inheritance struct {
	Spec    *stacks.Spec
	Running *api.Deployment            // may be nil
	Store   Store                      // nil: only pins are known
	Build   func(images.Service) error // nil: no image is built
}

// Apply changes the services. It returns what the user should know, one sentence each.
func (v Inheritance) Apply(ctx context.Context, services []api.Service, sources []images.Service) ([]string, error) {
	guessed, err := v.expose(ctx, services, sources)
	if err != nil {
		return nil, err
	}
	aimChecks(services)
	if err := inheritChecks(services, sources, v.Running, v.storedChecks(ctx)); err != nil {
		return nil, err
	}
	notes, err := v.addVolumes(ctx, services, sources)
	if err == nil {
		err = v.describeDatabases(ctx, services, sources)
	}
	v.keepOrders(services)
	if len(guessed) > 0 {
		notes = append(notes, "The ports of "+strings.Join(guessed, ", ")+": a preview does not build or pull images.")
	}
	return notes, err
}

// keepOrders leaves an unchanged service in the order in which it runs. The stack's order would rename its units.
// With a volume, only the service's own file may let it start first.
func (v Inheritance) keepOrders(services []api.Service) {
	for i, s := range services {
		old := v.Running.Service(s.Name)
		if old != nil && s.Order == api.OrderOfStack && len(s.Volumes) == 0 && units.SameInstances(s, *old) {
			services[i].StartFirst = old.StartFirst
		}
	}
}

// checkReader returns the HEALTHCHECK of an image, and whether this machine has the image.
type checkReader func(images.Service) (check *api.HealthCheck, known bool, err error)

// storedChecks reads the images on this machine.
func (v Inheritance) storedChecks(ctx context.Context) checkReader {
	return func(image images.Service) (*api.HealthCheck, bool, error) {
		if found, err := v.obtain(ctx, image); !found {
			return nil, false, err
		}
		check, err := v.Store.ImageCheck(ctx, image.Ref)
		return check, err == nil, err
	}
}

// obtain reports whether this machine has an image. If it may, it first builds a missing one.
func (v Inheritance) obtain(ctx context.Context, image images.Service) (found bool, _ error) {
	if v.Store == nil {
		return false, nil
	}
	id, err := v.Store.ImageID(ctx, image.Ref)
	if err != nil || id != "" || v.Build == nil {
		return id != "", err
	}
	err = v.Build(image)
	return err == nil, err
}

// describeDatabases notes what the images of services with volumes say about their databases. That only matters for a change,
// so the image of an unchanged service is not read.
func (v Inheritance) describeDatabases(ctx context.Context, services []api.Service, sources []images.Service) error {
	for i := range services {
		s := &services[i]
		if len(s.Volumes) == 0 || s.Trigger != nil || s.Origin == nil {
			continue
		}
		s.Origin = new(*s.Origin) // the running deployment may share it

		old := cmp.Or(v.Running.Service(s.Name), &api.Service{})
		same := old.Image == s.Image
		if same && old.Origin != nil {
			s.Origin.Database = old.Origin.Database
		}
		if same && (s.Origin.Database != nil || sameProcess(*old, *s)) {
			continue
		}

		found, err := v.obtain(ctx, sources[i])
		if err != nil && !same { // otherwise, it is enough that the stack has the image
			return err
		}
		if !found {
			continue
		}
		process, err := v.Store.ImageProcess(ctx, s.Image)
		if err != nil {
			return err
		}
		s.Origin.Database = containers.DescribeImage(*s, slices.Concat(process.Entrypoint, process.Command), process.Environment)
	}
	return nil
}

// sameProcess reports whether two services start their image in the same way, on the same volumes.
func sameProcess(a, b api.Service) bool {
	return slices.Equal(a.Entrypoint, b.Entrypoint) && slices.Equal(a.Command, b.Command) &&
		maps.Equal(a.Environment, b.Environment) && slices.Equal(a.Volumes, b.Volumes)
}

// inheritChecks completes the checks of services with those of their images, as Docker does. An unknown image is assumed to have the
// check of the running one.
func inheritChecks(services []api.Service, sources []images.Service, running *api.Deployment, read checkReader) error {
	for i := range services {
		s := &services[i]
		if s.Trigger != nil || s.Check != nil {
			continue
		}

		use := sources[i].Check
		ofImage, err := imageCheck(*s, sources[i], cmp.Or(running.Service(s.Name), &api.Service{}), read)
		if err != nil {
			return err
		}
		base := ofImage
		if s.Health != nil { // the file has its own test
			base = new(*cmp.Or(ofImage, s.Health))
			base.Command = s.Health.Command
		}
		s.Health = use.Apply(base)

		if s.Origin != nil {
			s.Origin = new(*s.Origin) // the running deployment may share it
			s.Origin.Check = ofImage
			s.Origin.CheckOff = use.Off
		}
	}
	return nil
}

// imageCheck returns the HEALTHCHECK of a service's image, or nil. It does not read a running image again for the same use.
func imageCheck(s api.Service, source images.Service, old *api.Service, read checkReader) (*api.HealthCheck, error) {
	before := cmp.Or(old.Origin, &api.Origin{})
	same := old.Image == s.Image
	unchecked := old.Health == nil && old.Check == nil && !before.CheckOff && source.Check == images.CheckUse{}
	ownTests := old.Health != nil && s.Health != nil
	switch {
	case source.Check.Off:
		return nil, nil
	case same && (before.Check != nil || unchecked || ownTests), s.Origin == nil:
		return before.Check, nil
	}

	check, known, err := read(source)
	switch {
	case err != nil && !same: // otherwise, it is enough that the stack has the image
		return nil, err
	case known:
		return check, nil
	}
	return before.Check, nil
}

// CheckWatchers refuses a watcher that has no program. Its arguments replace the CMD of its image.
func (v Inheritance) CheckWatchers(ctx context.Context, services []api.Service, sources []images.Service) error {
	needsEntrypoint := func(s api.Service) bool {
		return s.Trigger != nil && len(s.Trigger.Watches) > 0 && len(s.Command)+len(s.Entrypoint) == 0
	}
	for i, s := range services {
		if old := v.Running.Service(s.Name); !needsEntrypoint(s) || old != nil && old.Image == s.Image && needsEntrypoint(*old) {
			continue
		}
		if err := v.Build(sources[i]); err != nil {
			return err
		}
		process, err := v.Store.ImageProcess(ctx, s.Image)
		if err != nil {
			return err
		}
		if len(process.Entrypoint) == 0 {
			return ops.WithNext(fmt.Errorf("deploy service %s: it watches others, but has no program for the arguments of an event", s.Name),
				"give the service a command, or its image an ENTRYPOINT; then %s", "deploy")
		}
	}
	return nil
}
