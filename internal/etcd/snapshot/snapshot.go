// Package snapshot stores copies of etcd's data, and creates the data of new members from them.
//
// A snapshot contains the whole control plane of a stack: deployment, assignments, users, and the services' passwords.
// So it is protected like the authority's key: only its owner may read the file and enter its folder.
package snapshot

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"devctl/internal/base/atomicfile"
)

// MaxSize is the maximum size of one snapshot, in bytes. A stack with a hundred nodes has a few MB in etcd.
const MaxSize = 512 << 20

// Info describes a snapshot.
type Info struct {
	Name     string    `json:"name"`     // its time, so that names sort by age: 20261121T075600.123Z
	Time     time.Time `json:"time"`     // when it was started
	Revision int64     `json:"revision"` // of etcd; the snapshot contains everything written up to it
	Size     int64     `json:"size"`     // bytes
	SHA256   string    `json:"sha256"`   // of the file, hex
}

// nameFormat has milliseconds, so that two snapshots of one second have different names.
const nameFormat = "20060102T150405.000Z"

// name returns the name of a snapshot that was started at time t.
func name(t time.Time) string { return t.UTC().Format(nameFormat) }

// Begun adds the start time and the revision to a description.
func (i Info) Begun(t time.Time, revision int64) Info {
	i.Name, i.Time, i.Revision = name(t), t.UTC(), revision
	return i
}

// Write writes the snapshot that r contains to the file at path. The file appears only when the snapshot is complete.
func Write(path string, r io.Reader) (info Info, err error) {
	err = atomicfile.Fill(path, 0o600, func(f *os.File) error {
		n, err := io.Copy(f, io.LimitReader(r, MaxSize+1))
		if err != nil {
			return err
		}
		if n > MaxSize {
			return fmt.Errorf("it has more than %d MiB", MaxSize>>20)
		}
		info, err = check(f)
		return err
	})
	if err != nil {
		return Info{}, fmt.Errorf("write snapshot %s: %w", path, err)
	}
	return info, nil
}

// Check verifies that the file at path is a complete snapshot, and returns its size and hash.
func Check(path string) (Info, error) {
	f, err := os.Open(path)
	if err != nil {
		return Info{}, fmt.Errorf("read snapshot: %w", err)
	}
	defer f.Close()
	info, err := check(f)
	if err != nil {
		return Info{}, fmt.Errorf("read snapshot %s: %w", path, err)
	}
	return info, nil
}

// pageSize divides the size of every etcd database. In a snapshot, the database is followed by its SHA-256.
const pageSize = 512

func check(f *os.File) (Info, error) {
	stat, err := f.Stat()
	if err != nil {
		return Info{}, err
	}
	size := stat.Size()
	if size <= sha256.Size || size%pageSize != sha256.Size {
		return Info{}, fmt.Errorf("its %d bytes are not a complete etcd snapshot", size)
	}
	database, all := sha256.New(), sha256.New()
	if _, err := io.Copy(io.MultiWriter(database, all), io.NewSectionReader(f, 0, size-sha256.Size)); err != nil {
		return Info{}, err
	}
	trailer := make([]byte, sha256.Size)
	if _, err := f.ReadAt(trailer, size-sha256.Size); err != nil {
		return Info{}, err
	}
	if !bytes.Equal(trailer, database.Sum(nil)) {
		return Info{}, errors.New("it is damaged: its hash does not match its content")
	}
	_, _ = all.Write(trailer) // writing to a hash never fails
	return Info{Size: size, SHA256: hex.EncodeToString(all.Sum(nil))}, nil
}
