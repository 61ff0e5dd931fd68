package bundle

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/image/layers"
)

const (
	// unusedFolder has a mark for each archive that the stack does not need. Its time says since when.
	unusedFolder = "unused/"
	// keepUnused is how long such an archive stays at least.
	keepUnused = 7 * 24 * time.Hour
	// reservationLife is how long a deployment may take from Reserve until the controllers know its images.
	reservationLife = 6 * time.Hour
	// cleanupTimeout limits a Cleanup, because deployments wait for it. The next one continues.
	cleanupTimeout   = time.Minute
	parallelRequests = 8
)

// Owner is a Client with the cloud's credentials.
type Owner interface {
	Client
	// ModTimes returns when each object in a folder was written, by its name in the folder.
	ModTimes(ctx context.Context, folder string) (map[string]time.Time, error)
	Delete(ctx context.Context, object string) error
}

// Cleanup deletes old images of services from a stack's bucket. See docs/dev/decisions/images.md.
type Cleanup struct {
	Bucket Owner
	Folder Location
	Needed []string // the images that the controllers name
	Now    time.Time
	// Snapshots returns the times of the stack's snapshots of etcd. A restore needs the images of such a time.
	Snapshots func(context.Context) ([]time.Time, error)
}

// listing has the times of the objects in the folder, by name.
type listing map[string]time.Time

func (l listing) has(name string) bool {
	_, found := l[name]
	return found
}

func (l listing) archives() (names []string) {
	for name := range l {
		_, reservation := reservedArchive(name)
		if path.Dir(name) == "." && strings.HasSuffix(name, ".tar.gz") && !reservation && name != cleaningFlag {
			names = append(names, name)
		}
	}
	return names
}

// Run marks the images that are no longer needed, and deletes those with an old mark. It returns how many it deleted.
func (c Cleanup) Run(ctx context.Context) (int, error) {
	ctx, cancel := context.WithTimeout(ctx, cleanupTimeout)
	defer cancel()
	objects, err := c.list(ctx)
	if err != nil {
		return 0, err
	}
	if anotherRuns := c.Now.Sub(objects[cleaningFlag]) < flagLife; anotherRuns {
		return 0, nil
	}
	if err := c.mark(ctx, objects); err != nil {
		return 0, err
	}
	limit := c.Now.Add(-keepUnused)
	if len(c.unusedSince(objects, limit)) == 0 {
		return 0, nil
	}
	snapshots, err := c.Snapshots(ctx)
	if err != nil {
		return 0, fmt.Errorf("list the snapshots of etcd: %w", err)
	}
	limit = slices.MinFunc(append(snapshots, limit), time.Time.Compare)
	if len(c.unusedSince(objects, limit)) == 0 {
		return 0, nil
	}
	return c.sweep(ctx, limit)
}

// unused returns the archives that are neither needed nor reserved.
func (c Cleanup) unused(objects listing) []string {
	used := lists.Map(c.Needed, api.ImageArchive)
	for name := range objects {
		if archive, found := reservedArchive(name); found {
			used = append(used, archive)
		}
	}
	return lists.Filter(objects.archives(), func(name string) bool { return !slices.Contains(used, name) })
}

// unusedSince returns the unused archives that were written and marked before a time.
func (c Cleanup) unusedSince(objects listing, limit time.Time) []string {
	return lists.Filter(c.unused(objects), func(name string) bool {
		marked, found := objects[unusedFolder+name]
		return found && marked.Before(limit) && objects[name].Before(limit)
	})
}

// mark gives exactly the unused archives a mark. It also deletes old reservations, and the flag of a killed command.
func (c Cleanup) mark(ctx context.Context, objects listing) error {
	unused := c.unused(objects)
	var wrongMarks, ended []string
	for name, written := range objects {
		archive, isMark := strings.CutPrefix(name, unusedFolder)
		_, reservation := reservedArchive(name)
		switch {
		case isMark && !slices.Contains(unused, archive):
			wrongMarks = append(wrongMarks, name)
		case name == cleaningFlag, reservation && c.Now.Sub(written) > reservationLife:
			ended = append(ended, name)
		}
	}
	// The marks go first, because a reservation may be the only sign that an image was used again.
	if err := c.delete(ctx, wrongMarks...); err != nil {
		return err
	}
	if err := c.delete(ctx, ended...); err != nil {
		return err
	}
	unmarked := lists.Filter(unused, func(name string) bool { return !objects.has(unusedFolder + name) })
	return forEach(unmarked, func(name string) error { return c.store().touch(ctx, c.Folder.in(unusedFolder+name)) })
}

// sweep deletes the images that are unused since a time. The layers go last, so that each index stays complete.
func (c Cleanup) sweep(ctx context.Context, limit time.Time) (deleted int, err error) {
	defer func() { err = errors.Join(err, c.delete(context.WithoutCancel(ctx), cleaningFlag)) }()
	if err := c.store().touch(ctx, c.Folder.in(cleaningFlag)); err != nil {
		return 0, err
	}
	objects, err := c.list(ctx)
	if err != nil {
		return 0, err
	}
	old := c.unusedSince(objects, limit)
	if err := c.delete(ctx, old...); err != nil {
		return 0, err
	}
	for _, name := range old {
		delete(objects, name)
	}
	orphans, err := c.orphanedLayers(ctx, objects, limit)
	if err != nil {
		return len(old), err
	}
	return len(old), c.delete(ctx, orphans...)
}

// orphanedLayers returns the layers from before a time that belong to no image.
func (c Cleanup) orphanedLayers(ctx context.Context, objects listing, limit time.Time) ([]string, error) {
	var old []string
	for name, written := range objects {
		if archive, found := reservedArchive(name); found && !objects.has(archive) {
			return nil, nil // its upload may rely on any layer
		}
		if path.Dir(name) == path.Dir(layers.Object("")) && written.Before(limit) {
			old = append(old, name)
		}
	}
	var used sync.Map
	err := forEach(objects.archives(), func(name string) error {
		index, err := c.store().readIndex(ctx, c.Folder.in(name))
		if err != nil {
			return fmt.Errorf("read image bundle %s: %w", c.Folder.in(name), err)
		}
		if index != nil {
			for _, digest := range index.Layers {
				used.Store(layers.Object(digest), true)
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(old, func(name string) bool {
		_, found := used.Load(name)
		return found
	}), nil
}

func (c Cleanup) store() *Store {
	return &Store{Buckets: func(context.Context, api.Platform, string) (Client, error) { return c.Bucket, nil }}
}

func (c Cleanup) list(ctx context.Context) (listing, error) {
	return c.Bucket.ModTimes(ctx, c.Folder.url()+"/")
}

func (c Cleanup) delete(ctx context.Context, names ...string) error {
	return forEach(names, func(name string) error { return c.Bucket.Delete(ctx, c.Folder.url()+"/"+name) })
}

func forEach(names []string, request func(name string) error) error {
	var requests errgroup.Group
	requests.SetLimit(parallelRequests)
	for _, name := range names {
		requests.Go(func() error { return request(name) })
	}
	return requests.Wait()
}
