package ops

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"devctl/api"
	"devctl/internal/base/atomicfile"
	"devctl/internal/kinds/watch/monitoring"
)

// WriteScrapeConfig writes the files with which a Prometheus uses this access into a folder, and returns the path of the configuration.
// It only replaces files that it has written itself.
func (f AccessFile) WriteScrapeConfig(dir string) (string, error) {
	config, files := filepath.Join(dir, monitoring.OutsideConfig), monitoring.OutsideFiles(api.AccessFile(f))
	if old, _ := os.ReadFile(config); !bytes.HasPrefix(old, []byte(monitoring.OutsideHeader)) {
		for _, file := range files {
			if _, err := os.Lstat(filepath.Join(dir, file.Name)); err == nil {
				return "", WithNext(fmt.Errorf("%s already has a %s that is not from devctl", dir, file.Name), "use another folder")
			}
		}
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", fmt.Errorf("create the folder for Prometheus: %w", err)
	}
	for _, file := range slices.Backward(files) { // the configuration first, so that a second attempt recognizes the folder
		if err := atomicfile.Write(filepath.Join(dir, file.Name), []byte(file.Content), 0o600); err != nil {
			return "", err
		}
	}
	return config, nil
}
