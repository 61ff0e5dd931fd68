package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"devctl/api"
	"devctl/internal/agent/disks"
	"devctl/internal/base/backoff"
	"devctl/internal/base/repairs"
	"devctl/internal/image/imageload"
	"devctl/internal/image/integrity"
	"devctl/units"
)

// hopefulLoads is how many attempts to load an image report their progress.
const hopefulLoads = 5

// loadImage loads the image that its unit names. It retries until it succeeds: the archive may still be on its way to
// the bucket, and the network may be slow to come up.
func loadImage(ctx context.Context, get getter, log *slog.Logger) error {
	image, folder, archive := get(units.KeyImage), get(units.KeyImages), get(units.KeyArchive)
	if image == "" || folder == "" && archive == "" {
		return fmt.Errorf("%s or %s is missing: they set the image and the folder of its archive", units.KeyImage, units.KeyImages)
	}
	if archive == "" {
		archive = folder + "/" + api.ImageArchive(image)
	}
	loader, err := newLoader(get, log)
	if err != nil {
		return err
	}
	retry := backoff.Backoff{Min: time.Second, Max: time.Minute}
	for failures := 0; ; {
		err := loader.Load(ctx, image, archive)
		if err == nil {
			return nil
		}
		if !errors.Is(err, imageload.ErrBusy) {
			failures++
		}
		loader.Quiet = failures >= hopefulLoads
		log.Warn("retrying soon", "error", err)
		if cause := retry.Wait(ctx); cause != nil {
			return cause
		}
	}
}

// tidy deletes what devctl can spare. Its images go last, because podman needs some space for that. They are those that
// no unit names, also the earlier version of each service.
func tidy(ctx context.Context, _ getter, log *slog.Logger) error {
	loader := imageload.Loader{Podman: "podman", Dir: api.ImageArchives, Units: units.Dir + "/*.service", Log: log}
	return errors.Join(disks.Tidy(ctx), loader.Tidy(ctx))
}

// newLoader returns a loader for the stack's bucket, or for the folders of its main nodes.
func newLoader(get getter, log *slog.Logger) (imageload.Loader, error) {
	loader := imageload.Loader{
		Podman: "podman", Dir: api.ImageArchives, Stall: time.Minute, Units: units.ImageFiles, Log: log,
		Store: integrity.OfNode, Checked: imageload.CheckedOfNode, Repairs: repairs.OfNode,
	}
	if api.Platform(get(keyPlatform)).Facts().Depot {
		folders, err := openDepot(get)
		loader.Open, loader.NoSums = folders.Open, true
		return loader, err
	}
	c, err := newCloud(get)
	if c == nil {
		return loader, cmp.Or(err, errors.New("only nodes on a cloud load images from a bucket"))
	}
	loader.Open = c.Open
	return loader, nil
}
