package images

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"devctl/api"
)

// Private are the files that stay on this machine: builds and copies of folders leave them out. Access files always do.
type Private struct {
	Names []string // patterns for the names of files, in any folder
	Paths []string // of files and folders, absolute and without symbolic links
}

// Has reports whether a file or a folder is private.
func (p Private) Has(path string, entry fs.DirEntry) bool {
	return slices.Contains(p.Paths, path) || !entry.IsDir() && p.HasName(entry.Name()) || IsAccessFile(path, entry)
}

// HasName reports whether a file with this name is private.
func (p Private) HasName(name string) bool {
	return slices.ContainsFunc(p.Names, func(pattern string) bool {
		matched, _ := filepath.Match(pattern, name) // the patterns are devctl's
		return matched
	})
}

// IsAccessFile reports whether a file is from `devctl access grant`. It lies next to an app's sources, and its key must
// get into no image.
func IsAccessFile(path string, entry fs.DirEntry) bool {
	const largest = 64 << 10
	if filepath.Ext(path) != ".json" || !entry.Type().IsRegular() {
		return false
	}
	if info, err := entry.Info(); err != nil || info.Size() > largest {
		return false
	}

	text, _ := os.ReadFile(path)                        // its reader reports the error
	if !bytes.Contains(text, []byte(`"controllers"`)) { // node_modules has thousands of such files
		return false
	}
	access, _ := api.ParseAccess(path, text)
	return access.Stack != "" && access.Key != ""
}

// Withheld returns the private files at the top of the context that .dockerignore does not name, without access files.
func (b Build) Withheld() []string {
	ignored, err := b.ignored()
	if err != nil {
		return nil // Hash reports it
	}
	return slices.DeleteFunc(b.Private.In(b.Context), func(name string) bool {
		skip, _ := ignored.MatchesOrParentMatches(name) // the same
		return skip
	})
}

// In returns the names of the private files and folders at the top of a folder, without access files.
func (p Private) In(folder string) (names []string) {
	root, _ := filepath.EvalSymlinks(folder)
	entries, _ := os.ReadDir(root) // the folder's reader reports errors
	for _, entry := range entries {
		if path := filepath.Join(root, entry.Name()); p.Has(path, entry) && !IsAccessFile(path, entry) {
			names = append(names, entry.Name())
		}
	}
	return names
}
