package serviceimages

import (
	"context"
	"fmt"
	"io"

	"devctl/api"
	"devctl/images"
	"devctl/internal/clouds"
	"devctl/internal/image/bundle"
	"devctl/internal/image/layers"
	"devctl/internal/image/pins"
	"devctl/internal/ops"
	"devctl/stacks"
)

// Buckets returns the client for the buckets in a region of a cloud.
type Buckets = func(ctx context.Context, cloud api.Platform, region string) (bundle.Client, error)

// Promotion is another stack, whose images a deployment takes instead of building them.
type Promotion struct {
	pins.Tested
	spec    *stacks.Spec
	buckets Buckets
}

// NewPromotion asks the stack of the spec from which images it runs. buckets has the credentials of that stack.
func NewPromotion(ctx context.Context, from, to *stacks.Spec, controllers ops.Observer, buckets Buckets) (*Promotion, error) {
	if theirs, ours := from.NodeArchitecture(), to.NodeArchitecture(); theirs != ours {
		return nil, fmt.Errorf("its images are for %s, and stack %q needs %s", theirs, to.Stack, ours)
	}
	now, err := ops.Ask(ctx, controllers.Services)
	if err != nil {
		return nil, err
	}
	if now.Deployment == nil || len(now.Deployment.Services) == 0 {
		return nil, fmt.Errorf("it runs no services: deploy them on %s first", from.Stack)
	}
	for _, worked := range now.Worked {
		if s := now.Deployment.Service(worked.Name); s != nil && s.Image != worked.Image {
			return nil, fmt.Errorf("the new image of %s is not ready there yet: wait until that deployment has ended", s.Name)
		}
	}
	return &Promotion{pins.Tested{Stack: from.Stack, Services: now.Deployment.Services}, from, buckets}, nil
}

// stackImages is where a stack keeps the images of its services: on this machine, or in its bucket.
type stackImages struct {
	spec    *stacks.Spec
	host    Store
	bundles bundle.Store
}

// id returns the digest of an image's config, or "" if the stack lacks the image.
func (s stackImages) id(ctx context.Context, ref string) (string, error) {
	if clouds.Driver(s.spec.Provider).HostImages {
		return s.host.DeployedID(ctx, s.spec.Stack, ref)
	}
	return s.bundles.ImageID(ctx, BundleOf(s.spec, ref))
}

func (s stackImages) save(ctx context.Context, ref string, w io.Writer) error {
	if clouds.Driver(s.spec.Provider).HostImages {
		return s.host.SaveDeployed(ctx, s.spec.Stack, ref, w)
	}
	return s.bundles.Download(ctx, BundleOf(s.spec, ref), w)
}

// BundleOf returns where a stack on a cloud keeps an image of its services.
func BundleOf(spec *stacks.Spec, ref string) bundle.Location {
	region, bucket := spec.Bucket()
	key := api.BucketServices + "/" + api.ImageArchive(ref)
	return bundle.Location{Platform: api.Platform(spec.Provider), Region: region, Bucket: bucket, Key: key}
}

// PromotingStore is an ImageStore that copies promoted images from their stack, and never builds or pulls them.
type PromotingStore struct {
	Store
	from, to stackImages
}

// Into returns the store for a deployment on the stack of a spec. buckets has the credentials of that stack.
func (p *Promotion) Into(spec *stacks.Spec, store Store, buckets Buckets) PromotingStore {
	return PromotingStore{
		Store: store,
		from:  stackImages{p.spec, store, bundle.Store{Buckets: p.buckets}},
		to:    stackImages{spec, store, bundle.Store{Buckets: buckets}},
	}
}

// Rename names a promoted image after its ID if the stack has another image with its name. Two builds of the same
// sources have one name, but may have downloaded different packages.
func (p PromotingStore) Rename(ctx context.Context, services []api.Service, sources []images.Service) error {
	for i, source := range sources {
		if source.Promoted == "" || source.Build == nil {
			continue
		}
		ours, err := p.to.id(ctx, source.Ref)
		if err != nil {
			return err
		}
		theirs, err := p.promotedID(ctx, source)
		if err != nil {
			return err
		}
		byID := images.ServiceRef(source.Name, theirs)
		renamed, err := p.to.id(ctx, byID)
		if err != nil {
			return err
		}
		if ours != theirs && ours != "" || renamed != "" { // the name stays after the other image is deleted
			services[i].Image, sources[i].Ref = byID, byID
		}
	}
	return nil
}

func (p PromotingStore) promotedID(ctx context.Context, image images.Service) (string, error) {
	id, err := p.from.id(ctx, image.Promoted)
	if err == nil && id == "" {
		err = fmt.Errorf("stack %q has lost the image of %s: deploy it there again", p.from.spec.Stack, image.Name)
	}
	return id, err
}

// fetch gives a promoted image to this machine's Docker, unless that has exactly this image.
func (p PromotingStore) fetch(ctx context.Context, image images.Service, log func(string)) error {
	if image.Promoted == "" {
		return nil
	}
	id, err := p.promotedID(ctx, image)
	if err != nil {
		return err
	}
	if here, err := p.StoredImage(ctx, image.Ref); err != nil || here.ID == id {
		return err
	}
	action := fmt.Sprintf("image of %s: copying it from stack %s", image.Name, p.from.spec.Stack)
	log(action)
	archive, err := layers.Split(func(w io.Writer) error {
		return p.from.save(ctx, image.Promoted, io.MultiWriter(w, layers.NewMeter(action, 0, log)))
	})
	if err != nil {
		return fmt.Errorf("%s: %w", action, err)
	}
	defer archive.Close()
	archive.Images[0].Names = []string{image.Ref} // further images are left out, because their names could replace any tag
	layer := func(digest string) (*io.SectionReader, error) { return archive.Layer(digest), nil }
	r, w := io.Pipe()
	defer r.Close()
	go func() { w.CloseWithError(layers.Join(w, archive.Images[:1], nil, layer)) }()
	return p.LoadImage(ctx, r) // Docker checks the digests of the layers
}

func (p PromotingStore) MakeImage(ctx context.Context, image images.Service, log func(string)) error {
	if err := p.fetch(ctx, image, log); err != nil {
		return err
	}
	return p.Store.MakeImage(ctx, image, log)
}

func (p PromotingStore) ProvideServices(ctx context.Context, stack string, set *images.Set, wanted []images.Service,
	used func() ([]string, error), log func(string)) error {
	for _, image := range wanted {
		if err := p.fetch(ctx, image, log); err != nil {
			return err
		}
	}
	return p.Store.ProvideServices(ctx, stack, set, wanted, used, log)
}
