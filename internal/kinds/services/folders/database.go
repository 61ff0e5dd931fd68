package folders

import (
	"encoding/binary"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"devctl/api"
	"devctl/internal/base/atomicfile"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
)

// Syncthing copies a database and its journal at different moments, and locks only work on one node. So the services of
// a folder with a SQLite database in use stay on one node, as with a plain volume. One that is only stored does no harm.

// databaseMark has the path of such a database, so that a restart of the copy does not forget it.
const databaseMark = api.FolderState + "/database"

// The start of a SQLite file, see https://sqlite.org/fileformat.html.
const (
	sqliteMagic   = "SQLite format 3\x00"
	sqliteCounter = 24 // offset of the number of commits without a write-ahead log
	sqlitePage    = 512
)

// sighting is a SQLite file at one moment.
type sighting struct {
	file    fs.FileInfo
	commits uint32
}

// sqliteAt reads the header of a file, and reports whether it is that of SQLite. Most files have the wrong size.
func sqliteAt(path string, e fs.DirEntry) (sighting, bool) {
	info, err := e.Info()
	if err != nil || !info.Mode().IsRegular() || info.Size()%sqlitePage != 0 {
		return sighting{}, false
	}
	file, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0) // a service may have put a pipe there since
	if err != nil {
		return sighting{}, false
	}
	defer file.Close()

	var header [sqliteCounter + 4]byte
	if _, err := io.ReadFull(file, header[:]); err != nil || string(header[:len(sqliteMagic)]) != sqliteMagic {
		return sighting{}, false
	}
	return sighting{info, binary.BigEndian.Uint32(header[sqliteCounter:])}, true
}

// findDatabase marks a SQLite file that has a write-ahead log, or has had a commit since the sightings before. Syncthing
// and uploads replace a file, and do not change it in place. It returns the new sightings.
func (d disk) findDatabase(before map[string]sighting) (map[string]sighting, error) {
	if d.database() != "" {
		return nil, nil
	}

	now, inUse := map[string]sighting{}, ""
	_ = filepath.WalkDir(d.path(top), func(path string, e fs.DirEntry, err error) error { // Syncthing reports what it cannot read
		if err != nil || strings.Contains(e.Name(), conflictInfix) {
			return nil
		}
		seen, is := sqliteAt(path, e)
		if !is {
			return nil
		}
		name := strings.TrimPrefix(path, d.path(top)+"/")
		now[name] = seen
		old, known := before[name]
		if known && os.SameFile(old.file, seen.file) && old.commits != seen.commits || d.has(filepath.Join(top, name+"-wal")) {
			inUse = name
		}
		return nil
	})
	if inUse == "" {
		return now, os.RemoveAll(d.path(databaseMark))
	}
	return now, atomicfile.Write(d.path(databaseMark), []byte(inUse), 0o600)
}

// database returns the path of the marked database while that exists, or "".
func (d disk) database() string {
	name, _ := os.ReadFile(d.path(databaseMark)) // most folders have none
	if len(name) == 0 || !d.has(filepath.Join(top, string(name))) {
		return ""
	}
	return string(name)
}

// writer returns the new Writer and Database of a folder. Only the writer's own complete copy can say that it has none.
func (r round) writer(f api.Folder) (node, database string) {
	if !wanted(r.d, f.Name) {
		return "", ""
	}
	if f.Writer != "" && kind.HasNode(r.d.FolderNodes(), f.Writer) {
		if own := r.report(f, f.Writer); own.Complete && own.Database == "" {
			return "", ""
		}
		return f.Writer, f.Database
	}

	user, found := lists.Find(r.current, func(a api.Assignment) bool {
		report := r.report(f, a.Node)
		return a.Instance != nil && slices.Contains(a.Instance.Folders, f.Name) && report.Complete && report.Database != ""
	})
	if !found {
		return "", ""
	}
	return user.Node, r.report(f, user.Node).Database
}
