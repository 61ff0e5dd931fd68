package volumebackups

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"sort"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// changes are what has happened in a volume since some time.
type changes struct {
	last  string   // a path that has changed, or "" if none has
	files []string // the paths of the regular files
	size  int64    // of these files, in bytes
}

func (c changes) found() bool { return c.last != "" }

// findChanges looks at the change time of each entry in a folder. No program can set that time, and an entry that is
// added, renamed or deleted changes its parent. The paths are relative to the folder.
func findChanges(folder string, since time.Time) (changes, error) {
	var out changes
	err := filepath.WalkDir(folder, func(path string, entry fs.DirEntry, err error) error {
		var stat unix.Stat_t
		if err == nil {
			err = unix.Lstat(path, &stat)
		}
		gone := errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ENOTDIR)
		if err != nil && !gone {
			return fmt.Errorf("look for changed files: %w", err)
		}

		changed := time.Unix(stat.Ctim.Unix())
		if !gone && (changed.Before(since) || changed.After(time.Now())) { // the latter is from a clock that was wrong
			return nil
		}

		out.last, _ = filepath.Rel(folder, path) // path is in the folder
		if entry != nil && entry.Type().IsRegular() {
			out.files = append(out.files, out.last)
			out.size += stat.Size
		}
		return nil
	})
	return out, err
}

// special matches what has a meaning in restic's files of patterns, and the bytes that are not UTF-8.
var special = regexp.MustCompile(`[\\*?\[\]$\pC\x{FFFD}]+|\pZ+$`)

// maxPatterns limits the time of restic, which tries each pattern on each file.
const maxPatterns = 1000

// patterns returns lines that match all the files in a snapshot. An unusual name also matches similar ones. If there are
// too many files, the lines only have the starts of their paths, and are not exact.
func (c changes) patterns() (_ []byte, exact bool) {
	length := sort.Search(unix.PathMax, func(length int) bool { return len(c.shortened(length+1)) > maxPatterns })

	var lines strings.Builder
	for _, file := range c.shortened(length) {
		pattern := special.ReplaceAllString(file, "*")
		lines.WriteString("/" + top + "/" + pattern + "\n")
	}
	return []byte(lines.String()), len(c.files) <= maxPatterns
}

// shortened returns the distinct paths, with a star for all that follows a number of bytes.
func (c changes) shortened(length int) []string {
	paths := map[string]bool{}
	for _, file := range c.files {
		if len(file) > length {
			file = file[:length] + "*"
		}
		paths[file] = true
	}
	return slices.Sorted(maps.Keys(paths))
}
