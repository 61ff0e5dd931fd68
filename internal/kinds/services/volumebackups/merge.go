package volumebackups

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"

	"devctl/internal/base/lists"
)

// merger moves restored files into a volume, and keeps its other files. Each move is one rename, so no file is ever
// partial. What it takes out of the volume ends up in the folder of the restored files.
//
// Services write to the volume meanwhile, so all access goes through roots, which no link can lead out of.
type merger struct {
	staged, live *os.Root
	path         string // that the user has named

	moves       []move
	hasDatabase bool
}

// move is what happens to one name.
type move struct {
	name   string
	action action
}

type action int

const (
	skip     action = iota // the volume has the same file
	add                    // the volume lacks it
	replace                // both change places
	setAside               // it leaves the volume
	setOwner               // a directory of the volume gets the owner and the mode
)

// sqliteSuffixes name the files that belong to a SQLite database. Those of another time would corrupt it.
var sqliteSuffixes = []string{"-wal", "-shm", "-journal"}

func (m *merger) close() {
	for _, root := range []*os.Root{m.staged, m.live} {
		if root != nil {
			_ = root.Close() // it is a directory
		}
	}
}

// replaces reports whether files leave the volume.
func (m *merger) replaces() bool {
	return slices.ContainsFunc(m.moves, func(one move) bool { return one.action == replace || one.action == setAside })
}

// plan compares both sides as they are now. It replaces an earlier plan.
func (m *merger) plan() error {
	m.moves = nil
	m.hasDatabase = false

	if m.path != "." && !m.isDatabase(m.path) { // pick cannot know that beforehand
		for _, suffix := range sqliteSuffixes {
			if err := m.staged.RemoveAll(m.path + suffix); err != nil && !errors.Is(err, syscall.ENAMETOOLONG) {
				return fmt.Errorf("delete an unpacked file: %w", err)
			}
		}
	}
	return m.planDirectory(".")
}

// leadsToPath reports whether a name is only a directory above the user's path.
func (m *merger) leadsToPath(name string) bool {
	return name != m.path && (name == "." || strings.HasPrefix(m.path, name+"/"))
}

// planDirectory plans a directory that both sides have.
func (m *merger) planDirectory(dir string) error {
	if !m.leadsToPath(dir) {
		m.moves = append(m.moves, move{dir, setOwner})
	}
	names, err := namesIn(m.staged, dir)
	if err != nil {
		return err
	}

	planned := map[string]bool{}
	for _, name := range names { // a database sorts before its other files
		switch {
		case planned[name]:
		case m.isDatabase(name):
			files := append([]string{name}, lists.Map(sqliteSuffixes, func(suffix string) string { return name + suffix })...)
			for _, file := range files {
				planned[file] = true
			}
			err = m.planDatabase(files)
		default:
			err = m.planName(name)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (m *merger) planName(name string) error {
	staged, live, err := m.stat(name)
	switch {
	case err != nil:
		return err
	case live != nil && live.IsDir() && staged.IsDir():
		return m.planDirectory(name)
	case live != nil && m.leadsToPath(name):
		return fmt.Errorf("%.200q is a link or a file in the volume, but a directory in the backup", name)
	}

	action, err := m.compare(name, staged, live)
	m.moves = append(m.moves, move{name, action})
	return err
}

// planDatabase takes either all files of a database from the backup, or none.
func (m *merger) planDatabase(files []string) error {
	var moves []move
	for _, name := range files {
		staged, live, err := m.stat(name)
		if err != nil {
			return err
		}
		if staged == nil && live == nil {
			continue
		}
		action, err := m.compare(name, staged, live)
		if err != nil {
			return err
		}
		moves = append(moves, move{name, action})
	}

	differs := slices.ContainsFunc(moves, func(one move) bool { return one.action != skip })
	for _, one := range moves {
		if differs && one.action == skip {
			one.action = replace
		}
		m.moves = append(m.moves, one)
	}
	m.hasDatabase = m.hasDatabase || differs
	return nil
}

// stat returns nil for a side that lacks the name.
func (m *merger) stat(name string) (staged, live fs.FileInfo, _ error) {
	staged, err := m.staged.Lstat(name)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, nil, err
	}
	live, err = m.live.Lstat(name)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, nil, err
	}
	return staged, live, nil
}

// compare reads the content, because a damaged file may have its old size and time.
func (m *merger) compare(name string, staged, live fs.FileInfo) (action, error) {
	switch {
	case live == nil:
		return add, nil
	case staged == nil:
		return setAside, nil
	case staged.Mode() != live.Mode(), staged.Size() != live.Size(), ownerOf(staged) != ownerOf(live):
		return replace, nil
	}

	wanted, err := digest(m.staged, name, staged.Mode())
	if err != nil {
		return skip, err
	}
	present, err := digest(m.live, name, live.Mode())
	if err != nil || bytes.Equal(wanted, present) {
		return skip, err
	}
	return replace, nil
}

// isDatabase reports whether a restored file is a SQLite database.
func (m *merger) isDatabase(name string) bool {
	const magic = "SQLite format 3\x00"
	if stat, err := m.staged.Lstat(name); err != nil || !stat.Mode().IsRegular() {
		return false
	}
	file, err := m.staged.Open(name)
	if err != nil {
		return false
	}
	defer file.Close()

	head := make([]byte, len(magic))
	_, err = io.ReadFull(file, head)
	return err == nil && string(head) == magic
}

func (m *merger) apply() error {
	for _, one := range m.moves {
		var err error
		switch one.action {
		case skip:
			err = m.staged.Remove(one.name)
		case add:
			err = moveBetween(m.staged, m.live, one.name, false)
		case replace:
			err = moveBetween(m.staged, m.live, one.name, true)
		case setAside:
			err = moveBetween(m.live, m.staged, one.name, false)
		case setOwner:
			err = m.copyOwner(one.name)
		}
		if err != nil {
			return fmt.Errorf("restore %.200q: %w", one.name, err)
		}
	}
	return nil
}

// moveBetween moves a name to the same place in another root. It exchanges both, or else fails if that place is taken.
func moveBetween(from, to *os.Root, name string, exchanges bool) error {
	source, err := openDirectory(from, path.Dir(name))
	if err != nil {
		return err
	}
	defer source.Close()
	target, err := openDirectory(to, path.Dir(name))
	if err != nil {
		return err
	}
	defer target.Close()
	return renameBetween(source, target, path.Base(name), exchanges)
}

func (m *merger) copyOwner(dir string) error {
	wanted, err := m.staged.Lstat(dir)
	if err != nil {
		return err
	}
	live, err := openDirectory(m.live, dir)
	if err != nil {
		return err
	}
	defer live.Close()

	owner := ownerOf(wanted)
	return errors.Join(live.Chown(owner.user, owner.group), live.Chmod(wanted.Mode()))
}

type owner struct{ user, group int }

func ownerOf(file fs.FileInfo) owner {
	stat := file.Sys().(*syscall.Stat_t)
	return owner{int(stat.Uid), int(stat.Gid)}
}

func openDirectory(root *os.Root, name string) (*os.File, error) {
	return root.OpenFile(name, os.O_RDONLY|syscall.O_DIRECTORY, 0)
}

// namesIn returns the sorted paths in a directory. io/fs would refuse names that are not UTF-8.
func namesIn(root *os.Root, dir string) ([]string, error) {
	folder, err := openDirectory(root, dir)
	if err != nil {
		return nil, err
	}
	defer folder.Close()

	names, err := folder.Readdirnames(0)
	slices.Sort(names)
	return lists.Map(names, func(name string) string { return path.Join(dir, name) }), err
}

// digest returns the hash of a file, or the target of a link. Other kinds, such as pipes, have no content.
func digest(root *os.Root, name string, mode fs.FileMode) ([]byte, error) {
	if mode.Type() == fs.ModeSymlink {
		target, err := root.Readlink(name)
		return []byte(target), err
	}
	if !mode.IsRegular() {
		return nil, nil
	}

	file, err := root.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0) // it may have become a pipe
	if err != nil {
		return nil, err
	}
	defer file.Close()
	hash := sha256.New()
	_, err = io.Copy(hash, file)
	return hash.Sum(nil), err
}
