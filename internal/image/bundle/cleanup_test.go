package bundle

import (
	"context"
	"errors"
	"io"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"devctl/api"
	"devctl/internal/image/layers"
)

const day = 24 * time.Hour

// agingBucket has the images a and b, which share a layer, and a clock. The stack only needs b.
type agingBucket struct {
	*testing.T
	Cleanup
	server *buckets
	clock  gofakes3.TimeSourceAdvancer
}

func layerOf(image string) string { return "sha256:" + api.HashOf(image) }

func newAgingBucket(t *testing.T) *agingBucket {
	b := &agingBucket{T: t, clock: gofakes3.FixedTimeSource(time.Now())}
	b.server = serve(t, s3mem.WithTimeSource(b.clock))
	s, _ := b.server.store(t)
	client, err := s.Buckets(t.Context(), "", "test")
	b.must(err)
	b.Cleanup = Cleanup{
		Bucket: client.(Owner), Folder: Location{Region: "test", Bucket: "machines", Key: api.BucketServices},
		Needed: []string{"b"}, Snapshots: func(context.Context) ([]time.Time, error) { return nil, nil },
	}
	for _, image := range []string{"a", "b"} {
		b.must(uploadFrom(t.Context(), s, b.Folder, &source{digests: []string{layerOf("base"), layerOf(image)}}, image))
	}
	return b
}

func (b *agingBucket) must(err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

func (b *agingBucket) reserve(image string) {
	b.must(b.store().Reserve(b.Context(), b.Folder, []string{image}))
}

// cleanAfter lets time pass, runs the cleanup, and checks which parts of image a are left.
func (b *agingBucket) cleanAfter(pause time.Duration, want ...string) error {
	b.Helper()
	b.clock.Advance(pause)
	b.Now = b.clock.Now()
	_, failure := b.Cleanup.Run(b.Context())
	objects, err := b.list(b.Context())
	b.must(err)
	for part, name := range map[string]string{"index": api.ImageArchive("a"), "layer": layers.Object(layerOf("a"))} {
		if objects.has(name) != slices.Contains(want, part) {
			b.Errorf("the %s exists: %v", part, objects.has(name))
		}
	}
	if objects.has(cleaningFlag) {
		b.Error("deployments would still wait")
	}
	b.must(b.store().Download(b.Context(), b.Folder.in(api.ImageArchive("b")), io.Discard))
	return failure
}

func TestCleanup(t *testing.T) {
	t.Parallel()
	for name, steps := range map[string]func(*agingBucket){
		"an unused image stays for a week": func(b *agingBucket) {
			b.must(b.cleanAfter(6*day, "index", "layer"))
			b.must(b.cleanAfter(2 * day))
		},
		"a snapshot keeps the images of its time": func(b *agingBucket) {
			oldest := b.Now.Add(-time.Hour)
			b.Snapshots = func(context.Context) ([]time.Time, error) { return []time.Time{b.Now, oldest}, nil }
			b.must(b.cleanAfter(30*day, "index", "layer"))
			oldest = oldest.Add(day)
			b.must(b.cleanAfter(day))
		},
		"unknown snapshots keep everything": func(b *agingBucket) {
			b.Snapshots = func(context.Context) ([]time.Time, error) { return nil, io.ErrUnexpectedEOF }
			if err := b.cleanAfter(8*day, "index", "layer"); !errors.Is(err, io.ErrUnexpectedEOF) {
				b.Errorf("the error is %v", err)
			}
		},
		"a use between two cleanups starts the week again": func(b *agingBucket) {
			b.reserve("a")
			b.must(b.cleanAfter(8*day, "index", "layer"))
			b.must(b.cleanAfter(day, "index", "layer"))
			b.must(b.cleanAfter(8 * day))
		},
		"a deployment starts during the cleanup": func(b *agingBucket) {
			b.Snapshots = func(context.Context) ([]time.Time, error) {
				b.reserve("a")
				return nil, nil
			}
			b.must(b.cleanAfter(8*day, "index", "layer"))
		},
		"an upload may rely on old layers": func(b *agingBucket) {
			b.clock.Advance(8 * day)
			b.reserve("c")
			b.must(b.cleanAfter(time.Hour, "layer"))
		},
		"an unreadable index may name any layer": func(b *agingBucket) {
			b.must(b.store().touch(b.Context(), b.Folder.in(api.ImageArchive("c"))))
			if b.cleanAfter(8*day, "layer") == nil {
				b.Error("there is no error")
			}
		},
		"nothing is deleted without the flag": func(b *agingBucket) {
			b.server.refuse = http.MethodPut
			if b.cleanAfter(8*day, "index", "layer") == nil {
				b.Error("there is no error")
			}
		},
		"a deployment waits for the flag": func(b *agingBucket) {
			b.must(b.store().touch(b.Context(), b.Folder.in(cleaningFlag)))
			ctx, cancel := context.WithTimeout(b.Context(), 300*time.Millisecond)
			defer cancel()
			if b.store().Reserve(ctx, b.Folder, []string{"b"}) == nil {
				b.Error("it has not waited")
			}
			b.must(b.cleanAfter(time.Hour, "index", "layer"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := newAgingBucket(t)
			b.must(b.cleanAfter(100*day, "index", "layer")) // the age of an image does not count
			steps(b)
		})
	}
}
