// Package etcdrestore saves snapshots of etcd, and starts a stack's main nodes from one.
package etcdrestore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"devctl/internal/backup"
	"devctl/internal/clouds/driver"
	"devctl/internal/etcd/snapshot"
	"devctl/internal/ops"
	"devctl/internal/ops/backups"
	"devctl/stacks"
)

// Snapshots are the snapshots of a stack's etcd.
type Snapshots struct {
	Spec  *stacks.Spec
	Home  string // devctl's data folder
	Cloud driver.Driver
}

// Snapshot is a snapshot and its place.
type Snapshot struct {
	snapshot.Info
	Where string `json:"where"` // a Docker volume, an object or a file

	file string // "" if the controllers have it
}

// Dir returns the folder with the snapshots on this machine.
func (s Snapshots) Dir() snapshot.Dir {
	return snapshot.Dir(filepath.Join(s.Home, "snapshots", s.Spec.Stack))
}

// List returns the snapshots from all places, the latest first.
func (s Snapshots) List(ctx context.Context) ([]Snapshot, error) {
	all, _, err := s.survey(ctx)
	return all, err
}

// survey is like List, and also names the snapshots that it lacks.
func (s Snapshots) survey(ctx context.Context) ([]Snapshot, backup.Unreadable, error) {
	saved, err := s.Dir().List()
	if err != nil {
		return nil, nil, err
	}
	all := []Snapshot{}
	for _, info := range saved {
		file := filepath.Join(string(s.Dir()), snapshot.Data(info.Name))
		all = append(all, Snapshot{Info: info, Where: file, file: file})
	}
	var kept []snapshot.Info
	if list := s.Cloud.Snapshots; list != nil {
		kept, err = list(ctx, s.Spec)
	}
	for _, info := range kept {
		all = append(all, Snapshot{Info: info, Where: s.place(info)})
	}
	slices.SortStableFunc(all, func(a, b Snapshot) int { return strings.Compare(b.Name, a.Name) })
	unreadable, err := backup.SplitUnreadable(err)
	return all, unreadable, err
}

// place returns where the controllers have stored a snapshot.
func (s Snapshots) place(info snapshot.Info) string {
	if s.Cloud.SnapshotPlace != nil && s.Spec.BackupFolder() == "" {
		return s.Cloud.SnapshotPlace(s.Spec.Stack)
	}
	return s.Spec.SnapshotFolder() + "/" + info.Object()
}

// Choose finds the snapshot with the given name or file. Without either, it returns the latest one.
func (s Snapshots) Choose(ctx context.Context, wanted string) (Snapshot, error) {
	all, unreadable, err := s.survey(ctx)
	if err != nil {
		return Snapshot{}, err
	}
	if wanted == "" {
		if len(all) == 0 {
			return Snapshot{}, ops.WithNext(fmt.Errorf("there is no snapshot of stack %q", s.Spec.Stack),
				"use a snapshot file if you have one; otherwise %s and %s create the stack again from a backup", "destroy --no-backup", "recover")
		}
		if err := backups.CheckNoneNewer(unreadable, all[0].Name); err != nil {
			return Snapshot{}, err
		}
		return all[0], backups.CheckDate("snapshot "+all[0].Name, all[0].Time, "etcd snapshot")
	}
	if i := slices.IndexFunc(all, func(found Snapshot) bool { return found.Name == wanted }); i >= 0 {
		return all[i], nil
	}
	info, err := snapshot.Check(wanted)
	if errors.Is(err, os.ErrNotExist) {
		return Snapshot{}, ops.WithNext(fmt.Errorf("%q is neither the name of a snapshot of stack %q nor a file", wanted, s.Spec.Stack), "%s shows the names", "etcd snapshot list")
	}
	if err != nil {
		return Snapshot{}, err
	}
	stat, err := os.Stat(wanted)
	if err != nil {
		return Snapshot{}, err
	}
	info.Name, info.Time = wanted, stat.ModTime()
	return Snapshot{Info: info, file: wanted}, nil
}

// read calls use with the content of a snapshot.
func (s Snapshots) read(ctx context.Context, chosen Snapshot, use func(io.Reader) error) error {
	if chosen.file == "" && s.Cloud.Restorer != nil {
		return s.Cloud.Restorer.Read(ctx, s.Spec.Stack, chosen.Name, use)
	}
	f, err := s.open(ctx, chosen)
	if err != nil {
		return fmt.Errorf("read snapshot: %w", err)
	}
	defer f.Close()
	return use(f)
}

// open opens a snapshot in a file or in a bucket.
func (s Snapshots) open(ctx context.Context, chosen Snapshot) (io.ReadCloser, error) {
	if chosen.file != "" {
		return os.Open(chosen.file)
	}
	kept, err := s.Cloud.OpenSnapshots(ctx, s.Spec)
	if err != nil {
		return nil, err
	}
	return kept.Open(ctx, chosen.Info, s.key)
}

// key returns the key of an encrypted snapshot.
func (s Snapshots) key(id string) (string, error) {
	key, err := backups.KeysOf(s.Home, s.Spec.Stack).Read(id)
	if err != nil {
		return "", ops.WithNext(fmt.Errorf("find its key: %w", err), "put your copy of the key for backups there; each machine that has run %s has one", "up")
	}
	return key, nil
}

// latest returns the keys that are newer than the snapshots, or nil.
func (s Snapshots) latest(ctx context.Context) (*snapshot.Latest, error) {
	switch {
	case s.Cloud.Restorer != nil:
		return s.Cloud.Restorer.Latest(ctx, s.Spec.Stack)
	case s.Cloud.Stored == nil && s.Spec.SnapshotFolder() == "":
		return nil, nil
	}
	kept, err := s.Cloud.OpenSnapshots(ctx, s.Spec)
	if err != nil {
		return nil, err
	}
	return kept.Latest(ctx, s.key)
}

// saveTimeout limits the transfer of a snapshot to this machine.
const saveTimeout = 5 * time.Minute

// Save takes a snapshot of etcd and saves it in a file, which only appears when it is complete. Without a file, it
// adds the snapshot to dir. It returns the file.
func Save(ctx context.Context, c ops.BackupAPI, dir snapshot.Dir, file string, now time.Time) (saved string, revision int64, err error) {
	arrived, err := os.CreateTemp("", "devctl-snapshot-*") // has mode 0600
	if err != nil {
		return "", 0, fmt.Errorf("save a snapshot: %w", err)
	}
	defer func() { _ = errors.Join(arrived.Close(), os.Remove(arrived.Name())) }()
	limited, cancel := context.WithTimeout(ctx, saveTimeout)
	defer cancel()
	if revision, err = c.Snapshot(limited, arrived); err != nil {
		return "", 0, ops.WithNext(err, "%s shows whether etcd has a quorum", "status")
	}
	if _, err := arrived.Seek(0, io.SeekStart); err != nil {
		return "", 0, fmt.Errorf("save a snapshot: %w", err)
	}
	if file != "" {
		_, err := snapshot.Write(file, arrived)
		return file, revision, err
	}
	info, err := dir.Add(limited, now, revision, arrived)
	return filepath.Join(string(dir), snapshot.Data(info.Name)), revision, err
}
