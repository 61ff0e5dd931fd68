package imageload

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// abandoned is the age at which no load still needs an archive. A unit gives up after an hour.
const abandoned = 2 * time.Hour

// Tidy deletes what can be downloaded again: the archives of interrupted loads, and devctl's images that neither a
// container nor one of the Units needs. Other images stay.
func (l Loader) Tidy(ctx context.Context) error {
	archives, _ := filepath.Glob(filepath.Join(l.Dir, "*.tar*")) // only a wrong pattern fails
	for _, file := range archives {
		if info, err := os.Stat(file); err == nil && time.Since(info.ModTime()) > abandoned {
			_ = os.Remove(file) // if this fails, only space is lost
		}
	}
	if err := l.prune(ctx, "", ourImages, 0); err != nil {
		return fmt.Errorf("delete unused images: %w", err)
	}
	return nil
}
