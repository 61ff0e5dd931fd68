package bindmounts

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"syscall"

	"devctl/api"
)

// Files of devctl in a volume. The record is there, so that backups have it.
const (
	recordFile    = ".devctl-copy"
	temporaryFile = ".devctl-new"
)

// record says what the last merge has brought to a volume. What differs from it was written by the service.
type record struct {
	Source  string           `json:"source"`
	Entries map[string]entry `json:"entries"`
}

// entry is a file, a folder or a link. The zero value stands for a missing one.
type entry struct {
	Mode    fs.FileMode `json:"mode"`
	Content string      `json:"content,omitempty"` // the hash of a file, or the target of a link
}

// like reports whether two entries differ at most in their permissions, which many services change when they start.
func (e entry) like(other entry) bool {
	return e.Mode.Type() == other.Mode.Type() && e.Content == other.Content
}

func describe(root *os.Root, name string) (e entry, err error) {
	info, err := root.Lstat(name)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		return e, nil
	} else if err != nil {
		return e, err
	}
	if e.Mode = info.Mode(); e.Mode.Type() == fs.ModeSymlink {
		e.Content, err = root.Readlink(name)
	}
	if !e.Mode.IsRegular() {
		return e, err
	}
	file, err := root.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0) // it may be a pipe by now
	if err != nil {
		return e, err
	}
	defer file.Close()
	sum := sha256.New()
	_, err = io.Copy(sum, file)
	e.Content = fmt.Sprintf("%x", sum.Sum(nil))
	return e, err
}

// merger changes a volume. Containers may use it meanwhile, so it follows no link out of it.
type merger struct {
	volume *os.Root
	log    *slog.Logger
	flush  func() error // writes the volume to its disk
}

// merge applies what has changed in an unpacked part since the last merge. It can be repeated after an interruption.
func (m merger) merge(source string) error {
	last, err := m.lastRecord()
	if err != nil || last == nil || last.Source == source {
		return err
	}
	next, files, err := list(source)
	if err != nil {
		return err
	}
	for _, name := range slices.Backward(slices.Sorted(maps.Keys(last.Entries))) {
		if e, stays := next[name]; !stays || e.Mode.Type() != last.Entries[name].Mode.Type() {
			if err := m.remove(name, last.Entries[name]); err != nil {
				return err
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(next)) {
		if next[name] != last.Entries[name] {
			if err := m.update(name, last.Entries[name], next[name], files[name]); err != nil {
				return err
			}
		}
	}
	return m.save(record{source, next})
}

// lastRecord returns the volume's record, or nil if the volume has data that never was a copy. The service can
// damage the record, and must still start then.
func (m merger) lastRecord() (*record, error) {
	var last record
	switch text, err := m.volume.ReadFile(recordFile); {
	case err == nil && json.Unmarshal(text, &last) == nil:
		return &last, nil
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return nil, err
	}
	found, err := fs.ReadDir(m.volume.FS(), ".")
	if err != nil {
		return nil, err
	}
	if slices.ContainsFunc(found, func(e fs.DirEntry) bool { return e.Name() != temporaryFile }) {
		m.log.Warn("the volume has its own data, so the deployed files are not copied into it")
		return nil, nil
	}
	return &last, m.save(last)
}

// list returns the entries of an unpacked part and their paths, by their names in a volume.
func list(source string) (map[string]entry, map[string]string, error) {
	root, err := os.OpenRoot(filepath.Dir(source))
	if err != nil {
		return nil, nil, err
	}
	defer root.Close()
	entries, files, part := map[string]entry{}, map[string]string{}, filepath.Base(source)
	return entries, files, fs.WalkDir(root.FS(), part, func(file string, found fs.DirEntry, err error) error {
		name, _ := filepath.Rel(part, file) // it is in the part
		if err != nil || name == recordFile || name == "." && found.IsDir() {
			return err
		}
		if name == "." {
			name = api.VolumeFile
		}
		files[name] = filepath.Join(root.Name(), file)
		entries[name], err = describe(root, file)
		return err
	})
}

// remove removes a deployed entry, unless the service has written to it.
func (m merger) remove(name string, deployed entry) error {
	if have, err := describe(m.volume, name); err != nil || !have.like(deployed) {
		return err
	}
	if err := m.volume.Remove(name); !errors.Is(err, syscall.ENOTEMPTY) {
		return err
	}
	return nil
}

// update puts the next version of an entry in place.
func (m merger) update(name string, last, next entry, file string) error {
	have, err := describe(m.volume, name)
	if err != nil || have == next || have.Mode.IsDir() && next.Mode.IsDir() {
		return err
	}
	if have != (entry{}) && (have.Mode.IsDir() || !have.like(last) && !have.like(next)) {
		if err := m.setAside(name); err != nil {
			return err
		}
	}
	if !next.Mode.IsRegular() {
		return m.put(name, next, nil)
	}
	content, err := os.Open(file)
	if err != nil {
		return err
	}
	defer content.Close()
	return m.put(name, next, content)
}

// setAside keeps the service's version under a free name, as `cp --backup=numbered` does.
func (m merger) setAside(name string) error {
	for number := 1; ; number++ {
		aside := fmt.Sprintf("%s.~%d~", name, number)
		if _, err := m.volume.Lstat(aside); err != nil {
			m.log.Warn("the service and the deployment have changed the same file", "file", name, "kept", aside)
			return m.volume.Rename(name, aside)
		}
	}
}

// put creates or replaces an entry in one step. It gets the owner of the old one, or else of its folder.
func (m merger) put(name string, e entry, content io.Reader) error {
	if _, err := m.volume.Stat(path.Dir(name)); errors.Is(err, fs.ErrNotExist) && path.Dir(name) != "." { // the service has removed it
		if err := m.put(path.Dir(name), entry{Mode: fs.ModeDir | 0o755}, nil); err != nil {
			return err
		}
	}
	model, err := m.volume.Lstat(name)
	if err != nil {
		if model, err = m.volume.Stat(path.Dir(name)); err != nil {
			return err
		}
	}
	owner := model.Sys().(*syscall.Stat_t)
	err = cmp.Or(m.volume.RemoveAll(temporaryFile), create(m.volume, temporaryFile, e.Mode, e.Content, content),
		m.volume.Lchown(temporaryFile, int(owner.Uid), int(owner.Gid)))
	if err == nil && name == recordFile { // it must not reach the disk before the files
		err = m.flush()
	}
	if err != nil {
		return err
	}
	return m.volume.Rename(temporaryFile, name)
}

func (m merger) save(r record) error {
	text, _ := json.Marshal(r)                                          // it is plain data
	return m.put(recordFile, entry{Mode: 0o600}, bytes.NewReader(text)) // a web server must not show it
}
