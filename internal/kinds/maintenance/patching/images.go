package patching

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
)

// imagesKey contains the ages of devctl's own images.
const imagesKey kind.Key[imageAges] = api.KeyRoot + "image-age"

type imageAges struct {
	// Built has the time of each image's build, by its reference. If no client has told that, it is the first use.
	Built map[string]time.Time `json:"built,omitempty"`

	// Up to 0.6.0, one time covered the images that all stacks have.
	Images string    `json:"images,omitempty"` // a hash of their references
	Since  time.Time `json:"since,omitzero"`
}

// of returns the ages of a deployment's images. Each has the earliest time that is known.
func (ages imageAges) of(images api.ServiceImages, told map[string]time.Time, now time.Time) imageAges {
	usual := lists.Without(images.Refs(), strings.Fields(images.Others))
	built := map[string]time.Time{}
	for _, ref := range images.Refs() {
		times := []time.Time{now, ages.Built[ref], told[ref]}
		if slices.Contains(usual, ref) && ages.Images == api.HashOf(strings.Join(usual, " ")) {
			times = append(times, ages.Since)
		}
		built[ref] = slices.MinFunc(slices.DeleteFunc(times, time.Time.IsZero), time.Time.Compare).UTC()
	}
	return imageAges{Built: built}
}

// NoteBuilds stores when a client has built the images of its deployment.
func NoteBuilds(ctx context.Context, store kind.Store, d api.Deployment, built map[string]time.Time, now time.Time) error {
	if len(built) == 0 || !d.Facts().Remote {
		return nil
	}
	return changeAges(ctx, store, d, built, now)
}

func changeAges(ctx context.Context, store kind.Store, d api.Deployment, told map[string]time.Time, now time.Time) error {
	err := imagesKey.Change(ctx, store, func(stored *imageAges) {
		next := stored.of(d.Images, told, now)
		for ref, built := range stored.Built { // the caller may know an older deployment than another writer
			if _, used := next.Built[ref]; !used && len(stored.Built) <= maxAges {
				next.Built[ref] = built
			}
		}
		*stored = next
	})
	if err != nil {
		return fmt.Errorf("note the age of the images: %w", err)
	}
	return nil
}

// maxAges is the number of entries above which those of unused images are dropped.
const maxAges = 50

// noteImages gives an age to the images that have none.
func noteImages(ctx context.Context, l kind.Leader, s kind.State) ([]api.Event, error) {
	known := imagesKey.In(s.Values).Built
	isNew := func(ref string) bool { return known[ref].IsZero() }
	if !s.Deployment.Facts().Remote || !slices.ContainsFunc(s.Deployment.Images.Refs(), isNew) {
		return nil, nil
	}
	return nil, changeAges(ctx, l.Store, *s.Deployment, nil, s.Time)
}

// OldImages describes the images that are overdue, or returns "". built has their times by reference.
func OldImages(built map[string]time.Time, now time.Time) string {
	var names []string
	oldest := 0
	for _, ref := range slices.Sorted(maps.Keys(built)) {
		if now.Sub(built[ref]) > maxReleaseAge {
			name, _, _ := strings.Cut(ref[strings.LastIndex(ref, "/")+1:], ":")
			names = append(names, name)
			oldest = max(oldest, days(built[ref], now))
		}
	}
	if len(names) == 0 {
		return ""
	}
	return fmt.Sprintf("devctl's images of %s are up to %d days old", strings.Join(names, ", "), oldest)
}

// ofImages finds old proxies and databases. Updates of a server do not reach its containers.
func ofImages(s kind.State) (out []finding) {
	const name = "devctl's own software"
	if !s.Deployment.Facts().Remote {
		return nil
	}
	ages := imagesKey.In(s.Values).of(s.Deployment.Images, nil, s.Time)
	if old := OldImages(ages.Built, s.Time); old != "" {
		const next = "for security updates, run `devctl outdated --update` and `devctl up`"
		out = append(out, finding{name, "lacks security updates", old, next})
	}
	if end, near := endOfSupport(imageSystem, s.Time); near {
		const text = "the images of this devctl are built on %s, whose security updates end on %s"
		out = append(out, finding{name, "is near its end of support", fmt.Sprintf(text, imageSystem, end), "upgrade devctl"})
	}
	return out
}
