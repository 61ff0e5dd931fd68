package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/image/imageload"
	"devctl/units"
)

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
	c, err := newCloud(get)
	if c == nil {
		return cmp.Or(err, errors.New("only nodes on a cloud load images from a bucket"))
	}
	loader := imageload.Loader{Open: c.Open, Podman: "podman", Dir: api.ImageArchives, Stall: time.Minute, Units: units.ImageFiles, Log: log}
	retry := backoff.Backoff{Min: time.Second, Max: time.Minute}
	for {
		err := loader.Load(ctx, image, archive)
		if err == nil {
			return nil
		}
		log.Warn("retrying soon", "error", err)
		if cause := retry.Wait(ctx); cause != nil {
			return cause
		}
	}
}
