package agent

import (
	"context"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/image/imageload"
	"devctl/internal/image/integrity"
	"devctl/units"
)

// imageCheckPause is the time between two checks of an image whose containers keep failing. A check takes seconds on a
// slow machine.
const imageCheckPause = 5 * time.Minute

// imageKeeper loads an image again if it is why a unit fails. The unit of an image only checks it when it starts.
type imageKeeper struct {
	unitDir string
	store   string // podman's
	restart func(ctx context.Context, unit string) error
	log     *slog.Logger

	checked map[string]time.Time // by the failing unit and its hash
}

// run looks at the node's units until ctx ends.
func (k *imageKeeper) run(ctx context.Context, statuses func() []api.UnitStatus) error {
	tick := time.NewTicker(lookInterval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case now := <-tick.C:
			k.look(ctx, statuses(), now)
		}
	}
}

func (k *imageKeeper) look(ctx context.Context, all []api.UnitStatus, now time.Time) {
	maps.DeleteFunc(k.checked, func(_ string, at time.Time) bool { return now.Sub(at) > imageCheckPause })
	var failing string // the texts of these units
	for _, u := range all {
		key := u.Name + " " + u.Hash
		if _, checked := k.checked[key]; !checked && u.Failed() && !units.IsImage(u.Name) {
			text, _ := os.ReadFile(filepath.Join(k.unitDir, u.Name)) // it may just have been removed
			failing += string(text)
			k.checked[key] = now
		}
	}
	if failing == "" {
		return
	}
	for unit, image := range imageload.Named(filepath.Join(k.unitDir, filepath.Base(units.ImageFiles))) {
		loaded := slices.ContainsFunc(all, func(u api.UnitStatus) bool { return u.Name == unit && u.Active == "active" })
		if !loaded || !strings.Contains(failing, image) {
			continue
		}
		fault := k.fault(image)
		if fault == "" {
			continue
		}
		k.log.Warn("loading an image again", "image", image, "reason", fault)
		if err := k.restart(ctx, unit); err != nil {
			k.log.Warn("cannot load an image again", "image", image, "error", err)
		}
	}
}

// fault returns why an image cannot run, or "".
func (k *imageKeeper) fault(image string) string {
	store, err := integrity.Open(k.store)
	if err != nil {
		k.log.Warn("cannot check an image", "image", image, "error", err)
		return ""
	}
	digests, found := store.Layers(image)
	if !found {
		return "it was removed"
	}
	return store.Check(digests).Reason
}
