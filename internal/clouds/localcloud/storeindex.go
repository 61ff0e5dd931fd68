package localcloud

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"path"
	"slices"
	"strings"
	"time"

	"devctl/images"
)

// The files in which podman lists the content of a store.
const (
	imageIndex = "overlay-images/images.json"
	layerIndex = "overlay-layers/layers.json"
)

// indexTimeout is how long a worker may take to print them.
const indexTimeout = 3 * time.Second

// storeIndex is what the image store of a stack's own services has.
type storeIndex struct {
	images []struct{ Names []string }
	layers []struct {
		Digest string `json:"diff-digest"`
		Flags  struct{ Incomplete bool }
	}
}

func (s storeIndex) has(ref string) bool {
	return slices.ContainsFunc(s.images, func(i struct{ Names []string }) bool { return slices.Contains(i.Names, ref) })
}

// storedLayers returns the digests of the complete layers.
func (s storeIndex) storedLayers() map[string]bool {
	stored := map[string]bool{}
	for _, layer := range s.layers {
		stored[layer.Digest] = !layer.Flags.Incomplete
	}
	return stored
}

// readIndex asks a worker, which is much faster than a new container. It only creates one if that fails.
func (c *Cloud) readIndex(ctx context.Context, stack string, set *images.Set) (index storeIndex, err error) {
	if index, found := c.indexOnWorker(ctx, stack); found {
		return index, nil
	}
	err = c.withStore(ctx, stack, set.Node.Ref, "", nil, func(helper string) error {
		read := func(file string, into any) error {
			decode := func(_ string, r io.Reader) error { return json.NewDecoder(r).Decode(into) }
			return c.readMounted(ctx, helper, servicesMount(stack, false), file, decode)
		}
		if err := read(imageIndex, &index.images); err != nil {
			return err
		}
		return read(layerIndex, &index.layers)
	})
	if errors.Is(err, errNotInVolume) { // the store is new
		err = nil
	}
	return index, err
}

func (c *Cloud) indexOnWorker(ctx context.Context, stack string) (index storeIndex, found bool) {
	ctx, cancel := context.WithTimeout(ctx, indexTimeout)
	defer cancel()
	selector := ofWorkers(stack)
	selector.Add("status", "running")
	workers, err := c.Containers(ctx, "list containers", selector)
	if err != nil || len(workers) == 0 {
		return index, false
	}
	text, _, err := c.run(ctx, workers[0].ID, "cat", path.Join(servicesDir, imageIndex), path.Join(servicesDir, layerIndex))
	files := json.NewDecoder(strings.NewReader(text))
	err = errors.Join(err, files.Decode(&index.images), files.Decode(&index.layers))
	return index, err == nil
}
