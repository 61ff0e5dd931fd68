package integrity

import (
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
)

// check returns what is wrong with a layer. After a power cut, files exist without all of their content. So it compares
// their sizes with those in the layer's archive, and reads none of them.
func (s Store) check(l layer) error {
	dir := filepath.Join(s.dir, "overlay", l.ID)
	pointers := []string{"link"}
	if l.Parent != "" {
		pointers = append(pointers, "lower")
	}
	for _, name := range pointers {
		if info, err := os.Stat(filepath.Join(dir, name)); err != nil || info.Size() == 0 {
			return fmt.Errorf("podman's file %q is empty", name)
		}
	}
	sizes, err := readSizes(filepath.Join(s.dir, "overlay-layers", l.ID+".tar-split.gz"))
	if err != nil {
		return fmt.Errorf("its list of files is unreadable: %w", err)
	}
	root := filepath.Join(dir, "diff")
	return filepath.WalkDir(root, func(file string, entry fs.DirEntry, err error) error {
		name := strings.TrimPrefix(file, root)
		if err != nil || !entry.Type().IsRegular() || sizes[name] == 0 {
			return err
		}
		info, err := entry.Info()
		if err == nil && info.Size() < sizes[name] {
			return fmt.Errorf("%q has %d of %d bytes", name, info.Size(), sizes[name])
		}
		return err
	})
}

// readSizes returns the sizes of a layer's files by their absolute names, from podman's record of its archive.
func readSizes(record string) (map[string]int64, error) {
	file, err := os.Open(record)
	if errors.Is(err, fs.ErrNotExist) { // not every way to create a layer leaves one
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer file.Close()
	text, err := gzip.NewReader(file)
	if err != nil {
		return nil, err
	}
	sizes := map[string]int64{}
	for entries := json.NewDecoder(text); ; {
		var entry struct {
			Name string // empty for the headers between files
			Size int64
		}
		if err := entries.Decode(&entry); errors.Is(err, io.EOF) {
			return sizes, nil
		} else if err != nil {
			return nil, err
		}
		sizes[path.Clean("/"+entry.Name)] = entry.Size
	}
}
