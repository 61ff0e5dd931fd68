package bundle

import (
	"context"
	"fmt"
	"math/rand/v2"
	"path"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/base/backoff"
)

// These objects are next to the images of services. They are named like archives, so that all controllers relay them.
const (
	// reservedPrefix starts a reservation: devctl-reserved.RANDOM.ARCHIVE.
	reservedPrefix = "devctl-reserved."
	// cleaningFlag exists while a Cleanup deletes images.
	cleaningFlag = "devctl-cleaning.tar.gz"
)

// flagLife is the time after which a cleaningFlag must be that of a killed command.
const flagLife = cleanupTimeout + 30*time.Second

// in returns the location of an object in the folder l.
func (l Location) in(name string) Location {
	l.Key = path.Join(l.Key, name)
	return l
}

// Reserve keeps a Cleanup from deleting images, and the layers that their upload finds in the folder.
func (s *Store) Reserve(ctx context.Context, folder Location, images []string) error {
	if len(images) == 0 {
		return nil
	}
	for _, image := range images {
		name := fmt.Sprintf("%s%x.%s", reservedPrefix, rand.Uint64(), api.ImageArchive(image))
		if err := s.touch(ctx, folder.in(name)); err != nil {
			return err
		}
	}
	// A Cleanup sets its flag and then looks for reservations, so at least one side sees the other.
	for started := time.Now(); time.Since(started) < flagLife; {
		if cleaning, err := s.Exists(ctx, folder.in(cleaningFlag)); !cleaning {
			return err
		}
		if err := backoff.Sleep(ctx, time.Second); err != nil {
			return err
		}
	}
	return nil
}

// reservedArchive returns the archive that an object reserves, if it is a reservation.
func reservedArchive(name string) (archive string, found bool) {
	rest, found := strings.CutPrefix(name, reservedPrefix)
	_, archive, _ = strings.Cut(rest, ".")
	return archive, found
}

// touch writes an object of which only the name and the time matter. The controllers refuse an empty one.
func (s *Store) touch(ctx context.Context, at Location) error {
	return s.put(ctx, at, strings.NewReader("\n"), nil)
}
