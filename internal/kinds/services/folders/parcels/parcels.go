// Package parcels replicates the files that Syncthing skips because of their names, such as a Mac's "Résumé.pdf".
//
// Each such file, link or folder gets a parcel: a tar file with a plain name, outside the folder that containers see.
// Syncthing copies the parcels, and each copy keeps its files and its parcels equal.
package parcels

import (
	"bytes"
	"encoding/gob"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"time"

	"devctl/internal/base/atomicfile"
	"devctl/internal/kinds/services/folders/syncthing"
)

// Mirror is the paths of one copy.
type Mirror struct {
	Files   string // the folder that containers see
	Parcels string // a folder that only exists after the first parcel
	Index   string // a file with the versions in which both last agreed
}

// Sync brings the changes of the files into the parcels, and the reverse. It calls begin before its first change. A
// failure for one file does not stop the others, and the next call tries again.
func (m Mirror) Sync(begin func()) error {
	root, err := os.OpenRoot(m.Files) // services write there, so no link may lead out of it
	if err != nil {
		return err
	}
	defer root.Close()
	r := round{Mirror: m, root: root}
	if r.files, err = r.listFiles(); err != nil {
		return err
	}
	if r.parcels, err = m.listParcels(); err != nil {
		return err
	}
	agreed := m.readIndex()
	steps := plan(r.files, r.parcels, agreed)
	if len(steps) == 0 {
		return nil
	}
	begin()
	var failed error
	for _, s := range steps {
		switch now, err := r.do(s); {
		case errors.Is(err, errChanged):
		case err != nil:
			failed = fmt.Errorf("%q: %w", s.path, err)
		case now.Exists:
			agreed[s.path] = now
		default:
			delete(agreed, s.path)
		}
	}
	return errors.Join(failed, m.writeIndex(agreed))
}

// tempLifetime is how long the temporary file of an interrupted transfer stays.
const tempLifetime = 24 * time.Hour

// sweep reports whether a file is temporary, and removes it if it is old. Syncthing would also remove those of users.
func sweep(name string, e fs.DirEntry, remove func(string) error) bool {
	if e.IsDir() || !syncthing.IsTemp(e.Name()) {
		return false
	}
	if info, err := e.Info(); err == nil && time.Since(info.ModTime()) > tempLifetime {
		_ = remove(name) // the next round tries again
	}
	return true
}

// listFiles returns the files that need a parcel. io/fs cannot walk them, because it refuses names that are not UTF-8.
func (r round) listFiles() (versions, error) {
	out := versions{}
	err := filepath.WalkDir(r.Files, func(full string, e fs.DirEntry, err error) error {
		if err != nil || full == r.Files {
			return unlessMissing(err)
		}
		name := full[len(r.Files)+1:]
		if syncthing.Skips(name) && !sweep(name, e, r.root.Remove) {
			out[name], err = r.fileVersion(name)
		}
		return err
	})
	maps.DeleteFunc(out, func(_ string, v version) bool { return !v.Exists })
	return out, err
}

// listParcels returns the files that the parcels contain.
func (m Mirror) listParcels() (versions, error) {
	out := versions{}
	entries, err := os.ReadDir(m.Parcels)
	for _, e := range entries {
		file := filepath.Join(m.Parcels, e.Name())
		if sweep(file, e, os.Remove) {
			continue
		}
		p, err := openParcel(file)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, err
		}
		_ = p.Close() // it was only read
		out[p.path] = p.version
	}
	return out, unlessMissing(err)
}

// readIndex returns no versions if the index or all parcels are lost. Then nothing counts as deleted.
func (m Mirror) readIndex() versions {
	agreed := versions{}
	data, err := os.ReadFile(m.Index)
	if err == nil {
		_, err = os.Stat(m.Parcels)
	}
	if err != nil || gob.NewDecoder(bytes.NewReader(data)).Decode(&agreed) != nil {
		return versions{}
	}
	return agreed
}

// writeIndex uses gob, because JSON would change names that are not UTF-8.
func (m Mirror) writeIndex(agreed versions) error {
	var data bytes.Buffer
	if err := gob.NewEncoder(&data).Encode(agreed); err != nil {
		return err
	}
	return atomicfile.Write(m.Index, data.Bytes(), 0o600)
}

func unlessMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
