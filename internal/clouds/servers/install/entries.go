package install

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"slices"
	"syscall"

	"devctl/internal/base/atomicfile"
	"devctl/units"
)

// entry is a file, a directory or a symbolic link.
type entry struct {
	mode    fs.FileMode // with the type
	owner   atomicfile.Owner
	content []byte // of a link, its target
}

// installer is root, except in tests.
func installer() atomicfile.Owner { return atomicfile.Owner{UID: os.Getuid(), GID: os.Getgid()} }

func newFile(content []byte) entry {
	return entry{mode: 0o644, owner: installer(), content: content}
}

func newLink(target string) entry {
	return entry{mode: fs.ModeSymlink | fs.ModePerm, owner: installer(), content: []byte(target)}
}

// readEntry does not follow a link.
func readEntry(file string) (entry, error) {
	info, err := os.Lstat(file)
	if err != nil {
		return entry{}, err
	}
	stat := info.Sys().(*syscall.Stat_t)
	found := entry{mode: info.Mode(), owner: atomicfile.Owner{UID: int(stat.Uid), GID: int(stat.Gid)}}

	switch info.Mode().Type() {
	case fs.ModeDir:
	case fs.ModeSymlink:
		var target string
		target, err = os.Readlink(file)
		found.content = []byte(target)
	case 0:
		found.content, err = os.ReadFile(file)
	default:
		err = fmt.Errorf("%s is not a file, a directory or a link", file)
	}
	return found, err
}

// isAt reports whether the entry exists unchanged.
func (e entry) isAt(file string) bool {
	found, err := readEntry(file)
	return err == nil && found.mode == e.mode && found.owner == e.owner && bytes.Equal(found.content, e.content)
}

// writeTo creates or replaces an entry. It never deletes a directory that has files.
func (e entry) writeTo(file string) error {
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return err
	}
	if found, err := os.Lstat(file); err == nil && found.IsDir() != e.mode.IsDir() {
		if err := os.Remove(file); err != nil {
			return err
		}
	}

	var err error
	switch e.mode.Type() {
	case fs.ModeSymlink:
		return e.linkAt(file)
	case fs.ModeDir:
		err = errors.Join(os.MkdirAll(file, e.mode.Perm()), os.Chown(file, e.owner.UID, e.owner.GID))
	default:
		err = atomicfile.WriteOwned(file, e.content, e.mode, e.owner)
	}
	if err != nil {
		return err
	}
	return os.Chmod(file, e.mode) // with bits such as setgid
}

// linkAt replaces a file with a link in one step.
func (e entry) linkAt(file string) error {
	aside := filepath.Join(filepath.Dir(file), ".devctl-link")
	_ = os.Remove(aside) // an interrupted attempt may have left it
	if err := os.Symlink(string(e.content), aside); err != nil {
		return err
	}
	if err := os.Lchown(aside, e.owner.UID, e.owner.GID); err != nil {
		return err
	}
	if err := os.Rename(aside, file); err != nil {
		return err
	}
	return atomicfile.SyncDir(filepath.Dir(file))
}

// originalsDir has what snippets have replaced.
const originalsDir = Dir + "/originals"

func originalOf(name string) string { return path.Join(originalsDir, url.PathEscape(name)) }

// saveOriginals keeps a copy of the entries that a config is about to replace for the first time.
func (m Machine) saveOriginals(names []string) error {
	for _, name := range names {
		if err := m.remove(originalOf(name)); err != nil { // of an earlier time
			return err
		}
		if units.IsOwnPath(name) || !m.exists(name) {
			continue
		}

		original, err := readEntry(m.path(name))
		if err == nil {
			err = os.MkdirAll(m.path(originalsDir), 0o700)
		}
		if err == nil {
			err = original.writeTo(m.path(originalOf(name)))
		}
		if err != nil {
			return fmt.Errorf("save a copy of %s: %w", name, err)
		}
	}
	return nil
}

// release deletes entries, or brings back what they have replaced. A directory stays if others have put files there.
func (m Machine) release(names []string) error {
	for _, name := range slices.Backward(slices.Sorted(slices.Values(names))) {
		if !m.exists(originalOf(name)) {
			if err := os.Remove(m.path(name)); err != nil && m.exists(name) && !m.isDir(name) {
				return fmt.Errorf("delete a file that the config does not have: %w", err)
			}
			continue
		}

		original, err := readEntry(m.path(originalOf(name)))
		if err == nil {
			err = original.writeTo(m.path(name))
		}
		if err != nil {
			return fmt.Errorf("restore %s: %w", name, err)
		}
	}
	return nil
}

func (m Machine) path(name string) string { return filepath.Join(m.Root, name) }

func (m Machine) exists(name string) bool {
	_, err := os.Lstat(m.path(name))
	return err == nil
}

func (m Machine) isDir(name string) bool {
	info, err := os.Lstat(m.path(name))
	return err == nil && info.IsDir()
}
