package snapshot

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"devctl/internal/base/jsonfile"
)

const (
	// Keep is how many snapshots a folder holds. With one every 15 minutes, they cover six hours or more.
	Keep = 24
	// KeepBytes is the maximum size of all of them together. The latest one always stays.
	KeepBytes = 2 * MaxSize

	// InfoDir is the folder in a Dir that has a description of every snapshot. It is small, so you can list the snapshots
	// without reading them.
	InfoDir = "info"

	infoSuffix = ".json"
	dataSuffix = ".db"
)

// Dir is a folder of snapshots. One process writes to it. Any number may read it, or Trim it.
type Dir string

// Data returns the name of a snapshot's file in a Dir.
func Data(name string) string { return name + dataSuffix }

// Add stores the snapshot that r contains and that was started at time t. It removes the oldest snapshots if there are
// too many.
func (d Dir) Add(ctx context.Context, t time.Time, revision int64, r io.Reader) (Info, error) {
	if err := ctx.Err(); err != nil {
		return Info{}, err
	}
	if err := d.ensure(); err != nil {
		return Info{}, err
	}
	n := name(t)
	info, err := Write(filepath.Join(string(d), Data(n)), r)
	if err != nil {
		return Info{}, err
	}
	info = info.Begun(t, revision)
	// Write the description last, because a snapshot with a description is complete.
	if err := jsonfile.Write(d.info(n), info); err != nil {
		return Info{}, fmt.Errorf("describe snapshot %s: %w", n, err)
	}
	return info, d.prune(n)
}

// Latest are keys of etcd that a restore must not take from a snapshot, because they describe data that has changed since.
type Latest struct {
	Pattern string            `json:"pattern"` // a regular expression for all such keys
	Values  map[string]string `json:"values"`  // of those that exist
	// Saved is when a leader stored them. It is only set where several machines have a copy.
	Saved time.Time `json:"saved,omitzero"`
}

// LatestFile contains them, in a Dir.
const LatestFile = "latest/keys.json"

// SetLatest replaces this file.
func (d Dir) SetLatest(keys Latest) error {
	file := filepath.Join(string(d), LatestFile)
	if err := errors.Join(d.ensure(), os.MkdirAll(filepath.Dir(file), 0o700)); err != nil {
		return err
	}
	return jsonfile.Write(file, keys)
}

// ensure creates the folder, and ensures that only its owner may enter it.
func (d Dir) ensure() error {
	if err := os.MkdirAll(filepath.Join(string(d), InfoDir), 0o700); err != nil {
		return fmt.Errorf("create the folder of snapshots: %w", err)
	}
	if err := os.Chmod(string(d), 0o700); err != nil {
		return fmt.Errorf("close the folder of snapshots: %w", err)
	}
	return nil
}

func (d Dir) info(name string) string { return filepath.Join(string(d), InfoDir, name+infoSuffix) }

// List describes all snapshots, newest first. A folder that does not exist has none.
func (d Dir) List() ([]Info, error) {
	infos := os.DirFS(filepath.Join(string(d), InfoDir))
	entries, err := fs.ReadDir(infos, ".")
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("list snapshots: %w", err)
	}
	var out []Info
	for _, e := range entries {
		if !strings.HasSuffix(e.Name(), infoSuffix) || strings.HasPrefix(e.Name(), ".") {
			continue
		}
		text, err := fs.ReadFile(infos, e.Name())
		if errors.Is(err, fs.ErrNotExist) {
			continue // it was removed in the meantime
		} else if err != nil {
			return nil, fmt.Errorf("list snapshots: %w", err)
		}
		info, err := ParseInfo(text)
		if err != nil {
			return nil, err
		}
		out = append(out, info)
	}
	Sort(out)
	return out, nil
}

// DropUnreadable removes the damaged descriptions, which would make List fail. Use it where other folders have copies.
func (d Dir) DropUnreadable() error {
	files, _ := fs.Glob(os.DirFS(string(d)), InfoDir+"/[^.]*"+infoSuffix) // the pattern is valid
	for _, file := range files {
		path := filepath.Join(string(d), file)
		text, err := os.ReadFile(path)
		if _, damaged := ParseInfo(text); err == nil && damaged != nil {
			err = os.Remove(path)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("check the descriptions of snapshots: %w", err)
		}
	}
	return nil
}

// ParseInfo reads one file of InfoDir.
func ParseInfo(text []byte) (Info, error) {
	var i Info
	if err := json.Unmarshal(text, &i); err != nil {
		return Info{}, fmt.Errorf("read the description of a snapshot: %w", err)
	}
	if i.Name != name(i.Time) {
		return Info{}, fmt.Errorf("read the description of a snapshot: name %q does not match time %s", i.Name, i.Time)
	}
	return i, nil
}

// Sort sorts snapshots, newest first.
func Sort(all []Info) {
	slices.SortFunc(all, func(a, b Info) int { return strings.Compare(b.Name, a.Name) })
}

// Trim removes all but the latest snapshots. Those with a date in the future stay, and do not count.
func (d Dir) Trim(keep int, now time.Time) error {
	all, err := d.List()
	if err != nil {
		return err
	}

	all = slices.DeleteFunc(all, func(s Info) bool { return s.Time.After(now) })
	for _, old := range all[min(keep, len(all)):] {
		for _, file := range []string{d.info(old.Name), filepath.Join(string(d), Data(old.Name))} { // the description first
			if err := os.RemoveAll(file); err != nil {
				return fmt.Errorf("remove an old snapshot: %w", err)
			}
		}
	}
	return nil
}

// prune removes the oldest snapshots, and what interrupted writes have left. Those with a later date than the added one count as the
// oldest, because a clock was wrong.
func (d Dir) prune(added string) error {
	all, err := d.List()
	if err != nil {
		return err
	}
	at := max(0, slices.IndexFunc(all, func(s Info) bool { return s.Name == added }))
	all = slices.Concat(all[at:], all[:at])
	keep := map[string]bool{}
	var size int64
	for i, s := range all {
		size += s.Size
		if i == 0 || i < Keep && size <= KeepBytes {
			keep[s.Name] = true
			continue
		}
		// Remove the description first, because a snapshot with a description is complete.
		if err := os.RemoveAll(d.info(s.Name)); err != nil {
			return fmt.Errorf("remove an old snapshot: %w", err)
		}
	}
	entries, err := os.ReadDir(string(d))
	if err != nil {
		return fmt.Errorf("look for old snapshots: %w", err)
	}
	for _, e := range entries {
		if e.IsDir() || keep[strings.TrimSuffix(e.Name(), dataSuffix)] {
			continue
		}
		if err := os.RemoveAll(filepath.Join(string(d), e.Name())); err != nil {
			return fmt.Errorf("remove an old snapshot: %w", err)
		}
	}
	return nil
}
