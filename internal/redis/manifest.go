package redis

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// Manifest names the parts of the append-only file in a data directory.
type Manifest struct {
	Sequence int    // of Base; grows by one with each rewrite
	Base     string // path of the snapshot from the last rewrite
	Log      string // path of the file that Redis appends to
}

// ReadManifest reads the manifest in a data directory.
func ReadManifest(folder string) (Manifest, error) {
	logs := filepath.Join(folder, "appendonlydir")
	text, err := os.ReadFile(filepath.Join(logs, "appendonly.aof.manifest"))
	if err != nil {
		return Manifest{}, err
	}

	var m Manifest
	for line := range strings.Lines(string(text)) { // file NAME seq NUMBER type b|i|h
		fields := strings.Fields(line)
		if len(fields) < 6 {
			continue
		}
		path := filepath.Join(logs, fields[1])
		switch fields[5] {
		case "b":
			m.Base = path
			if m.Sequence, err = strconv.Atoi(fields[3]); err != nil {
				return Manifest{}, fmt.Errorf("read the manifest in %s: %w", logs, err)
			}
		case "i":
			m.Log = path
		}
	}
	return m, nil
}
