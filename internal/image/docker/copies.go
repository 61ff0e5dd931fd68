package docker

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/moby/moby/client"

	"devctl/api"
	"devctl/images"
	"devctl/internal/image/bindmounts"
	"devctl/internal/image/layers"
)

// importCopies creates the image with the files that a service mounts.
func (e *Engine) importCopies(ctx context.Context, s images.Service, log func(string)) error {
	file, err := layers.TempFile()
	if err != nil {
		return err
	}
	defer file.Close()
	content, err := bindmounts.Pack(ctx, file, *s.Copies)
	if err != nil {
		return err
	}
	action := "pack the files that " + s.Name + " mounts"
	// Later deployments of the old files would take this image.
	if images.CopiesRef(s.Name, content) != strings.TrimSuffix(s.Ref, api.EnvironmentTag) {
		return fmt.Errorf("%s: they have changed meanwhile; try again", action)
	}
	size, err := file.Seek(0, io.SeekCurrent)
	if err != nil {
		return err
	}
	options := client.ImageImportOptions{Platform: e.nodesPlatform()}
	meter := layers.NewMeter("files of "+s.Name+": packing", size, log)
	progress, err := e.API.ImageImport(ctx, client.ImageImportSource{Source: io.NewSectionReader(meter.Reading(file), 0, size), SourceName: "-"}, s.Ref, options)
	if err == nil {
		err = awaitEnd(progress)
	}
	return e.Explain(ctx, action, err)
}
