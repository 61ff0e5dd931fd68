// Package gitrepo answers what Git knows about the files of this machine. It asks each question once for a whole
// repository, and only when an answer is needed.
package gitrepo

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"

	"devctl/internal/base/child"
)

// Files remembers Git's answers. All paths are absolute, and have no symbolic links in their folders.
// A nil Files knows no repository.
type Files struct {
	mutex    sync.Mutex
	byFolder map[string]*repository // nil for a folder outside all repositories
}

// repository is a checkout, or one of its submodules.
type repository struct {
	tracked     func() (map[string]string, error) // Git's modes by path
	untracked   func() (map[string]string, error) // without what Git ignores
	ignored     func() (map[string]string, error) // an ignored folder stands for its content
	large       func() (map[string]string, error) // in Git LFS
	trustsModes func() bool
	hasModules  bool
}

// Modes in Git's index.
const (
	plainMode     = "100644"
	programMode   = "100755"
	submoduleMode = "160000"
)

// Run runs git in a folder, and returns its output. Its error has git's own reason.
func Run(ctx context.Context, folder string, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, "git", append([]string{"-C", folder, "-c", "core.fsmonitor="}, args...)...)
	cmd.Env = append(cmd.Environ(), "GIT_NO_LAZY_FETCH=1") // a partial clone would ask its remote for a missing commit
	out, err := child.OutputOf(cmd)
	if err != nil {
		return "", fmt.Errorf("ask Git about %s: %w", folder, err)
	}
	return strings.TrimSuffix(out, "\n"), nil
}

// InRepository reports whether a folder is in a checkout, and this machine has Git.
func (f *Files) InRepository(folder string) bool { return f.at(folder) != nil }

// at returns the innermost repository that has a folder, or nil.
func (f *Files) at(folder string) *repository {
	if f == nil {
		return nil
	}
	f.mutex.Lock()
	defer f.mutex.Unlock()
	if f.byFolder == nil {
		f.byFolder = map[string]*repository{}
	}
	return f.find(folder)
}

func (f *Files) find(folder string) *repository {
	r, known := f.byFolder[folder]
	if known {
		return r
	}
	if exists(filepath.Join(folder, ".git")) {
		r = open(folder)
	} else if parent := filepath.Dir(folder); parent != folder {
		r = f.find(parent)
	}
	f.byFolder[folder] = r
	return r
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// open returns the repository with this top folder, or nil on a machine without Git.
func open(top string) *repository {
	if _, err := exec.LookPath("git"); err != nil {
		return nil
	}
	once := func(options ...string) func() (map[string]string, error) {
		return sync.OnceValues(func() (map[string]string, error) { return list(top, options) })
	}
	return &repository{
		tracked:    once("--stage"),
		untracked:  once("--others", "--exclude-standard"),
		ignored:    once("--others", "--exclude-standard", "--ignored", "--directory"),
		large:      once(":(attr:filter=lfs)"),
		hasModules: exists(filepath.Join(top, ".gitmodules")),
		trustsModes: sync.OnceValue(func() bool {
			value, _ := Run(context.Background(), top, "config", "--type=bool", "core.fileMode") // it may not be set
			return value != "false"
		}),
	}
}

// list returns the paths that `git ls-files` prints. With --stage, files have their modes.
func list(top string, options []string) (map[string]string, error) {
	text, err := Run(context.Background(), top, append([]string{"ls-files", "-z"}, options...)...)
	if err != nil {
		return nil, err
	}

	paths := map[string]string{}
	for name := range strings.FieldsFuncSeq(text, func(r rune) bool { return r == 0 }) {
		var mode string
		if options[0] == "--stage" {
			mode, _, _ = strings.Cut(name, " ")
			_, name, _ = strings.Cut(name, "\t")
		}
		paths[filepath.Join(top, name)] = mode
	}
	return paths, nil
}

// Tracks reports whether Git tracks a file.
func (f *Files) Tracks(file string) (bool, error) {
	r := f.at(filepath.Dir(file))
	if r == nil {
		return false, nil
	}
	tracked, err := r.tracked()
	_, found := tracked[file]
	return found, err
}

// Ignores reports whether a file is in a repository that neither tracks it nor would add it.
func (f *Files) Ignores(file string) (bool, error) {
	r := f.at(filepath.Dir(file))
	if tracked, err := f.Tracks(file); r == nil || tracked || err != nil {
		return false, err
	}
	untracked, err := r.untracked()
	_, found := untracked[file]
	return !found, err
}

// Untracked returns the paths in a folder that Git does not track. It does not look into the folders that Git ignores,
// such as node_modules.
func (f *Files) Untracked(folder string) (paths []string, _ error) {
	r := f.at(folder)
	if r == nil {
		return nil, nil
	}
	for _, read := range []func() (map[string]string, error){r.untracked, r.ignored} {
		found, err := read()
		if err != nil {
			return nil, err
		}
		for path := range found {
			if strings.HasPrefix(path, folder+"/") {
				paths = append(paths, path)
			}
		}
	}
	return paths, nil
}

// withMode is a file with another mode than its file system says.
type withMode struct {
	fs.FileInfo
	mode fs.FileMode
}

func (w withMode) Mode() fs.FileMode { return w.mode }

// AsCommitted returns the description of a file with Git's executable bit, if its file system cannot store one. On a
// Windows drive, all files look like programs.
func (f *Files) AsCommitted(file string, info fs.FileInfo) fs.FileInfo {
	if !info.Mode().IsRegular() {
		return info
	}
	r := f.at(filepath.Dir(file))
	if r == nil || r.trustsModes() {
		return info
	}

	tracked, _ := r.tracked() // Git has just read the repository's settings
	switch tracked[file] {
	case plainMode:
		return withMode{info, info.Mode() &^ 0o111}
	case programMode:
		return withMode{info, info.Mode() | 0o111}
	}
	return info
}

// IsEmptySubmodule reports whether a folder is a submodule that was not checked out.
func (f *Files) IsEmptySubmodule(folder string) (bool, error) {
	r := f.at(filepath.Dir(folder))
	if r == nil || !r.hasModules {
		return false, nil
	}
	tracked, err := r.tracked()
	if tracked[folder] != submoduleMode {
		return false, err
	}

	entries, _ := os.ReadDir(folder) // a missing one is empty too
	for _, entry := range entries {
		if entry.Name() != ".git" && entry.Name() != ".DS_Store" {
			return false, nil
		}
	}
	return true, nil
}

// MaxPointer is the size that no pointer of Git LFS reaches.
const MaxPointer = 1024

// IsPointer reports whether a file with this content stands for one in Git LFS that was not fetched. In a repository,
// its attributes must say so too, because a test may have a pointer as its data.
func (f *Files) IsPointer(file string, content []byte) (bool, error) {
	if !strings.HasPrefix(string(content), "version https://git-lfs.github.com/spec/v1") {
		return false, nil
	}
	r := f.at(filepath.Dir(file))
	if r == nil {
		return true, nil
	}
	large, err := r.large()
	_, found := large[file]
	return found, err
}
