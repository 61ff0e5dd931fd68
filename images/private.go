package images

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/moby/patternmatcher"

	"devctl/api"
	"devctl/internal/base/gitrepo"
)

// Private are the files that stay on this machine: builds and copies of folders leave them out. Access files always do.
type Private struct {
	Paths  []string // of files and folders, absolute and without symbolic links
	Names  []string // patterns for files with variables, in any folder. Those that Git tracks are sources
	Litter []string // patterns for what file managers write. It is left out without a word
	Git    Git      // may be nil
}

// Git says what Git knows about files, by their absolute paths.
type Git interface {
	InRepository(folder string) bool
	Tracks(file string) (bool, error)
	Untracked(folder string) ([]string, error)
	AsCommitted(file string, info fs.FileInfo) fs.FileInfo
	IsEmptySubmodule(folder string) (bool, error)
	IsPointer(file string, start []byte) (bool, error)
}

// orNone replaces nil with a Git that knows no repository.
func orNone(git Git) Git {
	if git == nil {
		return (*gitrepo.Files)(nil)
	}
	return git
}

// AsCommitted returns the description of a file with the executable bit that all checkouts agree on.
func (p Private) AsCommitted(path string, info fs.FileInfo) fs.FileInfo {
	return orNone(p.Git).AsCommitted(path, info)
}

// Has reports whether a file or a folder is private.
func (p Private) Has(path string, entry fs.DirEntry) (bool, error) {
	switch {
	case slices.Contains(p.Paths, path), matches(p.Litter, entry.Name()), IsAccessFile(path, entry):
		return true, nil
	case entry.IsDir() || !p.HasName(entry.Name()):
		return false, nil
	case !orNone(p.Git).InRepository(filepath.Dir(path)):
		return !IsTemplate(path), nil
	}
	tracked, err := p.Git.Tracks(path)
	return !tracked, err
}

// HasName reports whether a file with this name is private, unless Git tracks it.
func (p Private) HasName(name string) bool { return matches(p.Names, name) }

func matches(patterns []string, name string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		matched, _ := filepath.Match(pattern, name) // the patterns are devctl's
		return matched
	})
}

// IsTemplate reports whether the name of a file with variables says that it only shows how to write one.
func IsTemplate(path string) bool {
	return slices.Contains([]string{".example", ".sample", ".template", ".dist"}, filepath.Ext(path))
}

// isNotable reports whether users need to hear that a private file is left out.
func (p Private) isNotable(path string, entry fs.DirEntry) bool {
	return !matches(p.Litter, entry.Name()) && !IsAccessFile(path, entry)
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

// Withheld returns the files of Private.In that the Dockerfile would copy: Reads has them, without naming them, and
// .dockerignore does not.
func (b Build) Withheld() []string {
	ignored, err := b.ignored()
	if err != nil {
		return nil // Hash reports it
	}
	root, _ := filepath.EvalSymlinks(b.Context) // the same
	return slices.DeleteFunc(b.Private.In(root), func(name string) bool {
		skip, _ := ignored.MatchesOrParentMatches(name)
		read, _ := patternmatcher.MatchesOrParentMatches(name, b.Reads)
		return skip || !read && !slices.Contains(b.Reads, ".") || b.asksFor(root, filepath.Join(root, name))
	})
}

// In returns the sorted names of private files and folders in a folder, without access files and litter. It only finds
// those with one of Names below the top if Git lists them, which spares it a walk through node_modules.
func (p Private) In(folder string) (names []string) {
	root, err := filepath.EvalSymlinks(folder)
	if err != nil { // the folder's reader reports errors
		return nil
	}

	paths := slices.Clone(p.Paths)
	entries, _ := os.ReadDir(root)
	for _, entry := range entries {
		paths = append(paths, filepath.Join(root, entry.Name()))
	}
	if len(p.Names) > 0 {
		untracked, _ := orNone(p.Git).Untracked(root)
		paths = append(paths, slices.DeleteFunc(untracked, func(path string) bool { return !p.HasName(filepath.Base(path)) })...)
	}

	for _, path := range paths {
		name, inside := strings.CutPrefix(path, root+"/")
		info, err := os.Lstat(path)
		if !inside || err != nil {
			continue
		}
		entry := fs.FileInfoToDirEntry(info)
		if private, _ := p.Has(path, entry); private && p.isNotable(path, entry) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
