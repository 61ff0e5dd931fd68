package docker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"sync"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"devctl/images"
	"devctl/internal/base/filelock"
)

// parallelBuilds is how many images are built at once. Builds wait for the network as often as for a processor.
const parallelBuilds = 3

// BuildImages builds images that are missing.
func (e *Engine) BuildImages(ctx context.Context, base images.Image, others []images.Image, log func(string)) error {
	unlock, err := e.LockCache(ctx, log)
	if err != nil {
		return err
	}
	defer unlock()
	if err := e.LeaseCache(ctx, append([]images.Image{base}, others...)); err != nil {
		return err
	}
	return e.EnsureImages(ctx, base, others, log)
}

// EnsureImages builds the missing images, the slow ones in parallel. base is the parent of those that have none of their own.
func (e *Engine) EnsureImages(ctx context.Context, base images.Image, wanted []images.Image, log func(string)) error {
	for _, parent := range append([]images.Image{base}, OwnBases(wanted)...) {
		if err := e.ensureBase(ctx, parent, log); err != nil {
			return err
		}
	}
	building, ctx := errgroup.WithContext(ctx)
	building.SetLimit(parallelBuilds)
	for _, img := range wanted {
		building.Go(func() error {
			if e.Stopped() {
				return fmt.Errorf("interrupted; image %q is not built", img.Ref)
			}
			return e.ensureImage(ctx, img, cmp.Or(img.Base, &base).Ref, log)
		})
	}
	return building.Wait()
}

// OwnBases returns the parents of the images that are not built on the usual base.
func OwnBases(all []images.Image) (bases []images.Image) {
	for _, img := range all {
		if img.Base != nil {
			bases = append(bases, *img.Base)
		}
	}
	return bases
}

// LockCache prevents two devctl processes of one user from building the same artifacts. The lock ends with the process.
func (e *Engine) LockCache(ctx context.Context, log func(string)) (unlock func(), err error) {
	return e.LockImages(ctx, "cache", "built", log)
}

// LockImages takes a lock that all processes of this user share. done says what its holder does to images.
func (e *Engine) LockImages(ctx context.Context, name, done string, log func(string)) (unlock func(), err error) {
	path := fmt.Sprintf("/tmp/devctl-%s-%d.lock", name, os.Getuid()) // processes with another TMPDIR use the same Docker
	file, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR|unix.O_NOFOLLOW, 0o600)
	if err != nil {
		return nil, fmt.Errorf("lock the image cache: %w", err)
	}
	tell := sync.OnceFunc(func() { log("waiting until other images are " + done) })
	return filelock.Take(ctx, file, "the image cache", func() error {
		tell()
		if e.Stopped() {
			return errors.New("interrupted while other images were being " + done)
		}
		return nil
	})
}
