package daemon

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"devctl/internal/base/jsonfile"
)

// sparesFile is the path of the file that the supervisor of a local stack reads.
type sparesFile string

func (f sparesFile) Set(_ context.Context, on map[string]bool) error {
	if len(on) == 0 {
		return os.RemoveAll(string(f))
	}
	if err := os.MkdirAll(filepath.Dir(string(f)), 0o700); err != nil {
		return fmt.Errorf("tell the supervisor which spare nodes run: %w", err)
	}
	return jsonfile.Write(string(f), on)
}
