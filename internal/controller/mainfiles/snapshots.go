package mainfiles

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"sync"
	"time"

	"devctl/internal/api/mainlink"
	"devctl/internal/api/nodecall"
	"devctl/internal/base/backoff"
	"devctl/internal/base/jsonfile"
	"devctl/internal/base/lists"
	"devctl/internal/etcd/snapshot"
	"devctl/internal/kinds/kind"
)

// Snapshots is a node's folder of etcd snapshots. The node adds its own while it leads, and otherwise the leader's.
type Snapshots struct {
	Dir snapshot.Dir

	adding, setting sync.Mutex // both may happen at once after an election
	checked         time.Time  // when CopySnapshot has last read the latest file
}

// Add implements snapshots.Place.
func (s *Snapshots) Add(ctx context.Context, begun time.Time, revision int64, r io.Reader) (snapshot.Info, error) {
	s.adding.Lock()
	defer s.adding.Unlock()
	if err := s.Dir.DropUnreadable(); err != nil { // it would stop the removal of old snapshots
		return snapshot.Info{}, err
	}
	return s.Dir.Add(ctx, begun, revision, r)
}

// SetLatest stores the keys of this node as the leader.
func (s *Snapshots) SetLatest(keys snapshot.Latest) error {
	s.setting.Lock()
	defer s.setting.Unlock()
	keys.Saved = time.Now().UTC()
	return s.Dir.SetLatest(keys)
}

func (s *Snapshots) file(name string) string { return filepath.Join(string(s.Dir), name) }

// offer describes the latest files in a folder.
type offer struct {
	Snapshot  *snapshot.Info `json:"snapshot"`
	KeysSaved time.Time      `json:"keysSaved"`
}

// offer also returns all snapshots.
func (s *Snapshots) offer() (o offer, all []snapshot.Info, err error) {
	if err := s.Dir.DropUnreadable(); err != nil { // then it is copied again
		return o, nil, err
	}
	if all, err = s.Dir.List(); err != nil {
		return o, nil, err
	}
	if len(all) > 0 {
		o.Snapshot = &all[0]
	}
	var keys snapshot.Latest
	if jsonfile.Read(s.file(snapshot.LatestFile), &keys) == nil { // damaged keys count as none
		o.KeysSaved = keys.Saved
	}
	return o, all, nil
}

// checkEvery is how often a node reads its copy of the latest snapshot, unless the file's time has changed.
const checkEvery = time.Hour

// isIntact reports whether the file of a snapshot is as described.
func (s *Snapshots) isIntact(info snapshot.Info) bool {
	path := s.file(snapshot.Data(info.Name))
	stat, err := os.Stat(path)
	if err == nil && stat.ModTime().Before(s.checked) && time.Since(s.checked) < checkEvery {
		return true
	}
	begun := time.Now().Add(-time.Second) // the times of files are coarse
	if got, err := snapshot.Check(path); err != nil || got.SHA256 != info.SHA256 {
		s.checked = time.Time{}
		return false
	}
	s.checked = begun
	return true
}

// Names below mainlink.Snapshots. All others are those of snapshots' files.
const (
	offerName = "offer"
	keysName  = "keys"
)

// snapshots serves the folder. Only the leader's counts, so others answer that they have nothing.
func (f Files) snapshots(w http.ResponseWriter, r *http.Request) error {
	if !f.Leading.Load() {
		return kind.Refuse(http.StatusNotFound, "", "%s is not the leader", f.Self.Name)
	}
	switch name := path.Base(r.URL.Path); name {
	case offerName:
		o, _, err := f.Snapshots.offer()
		if err != nil {
			return err
		}
		return json.NewEncoder(w).Encode(o)
	case keysName:
		http.ServeFile(w, r, f.Snapshots.file(snapshot.LatestFile))
	default:
		http.ServeFile(w, r, f.Snapshots.file(snapshot.Data(name)))
	}
	return nil
}

// snapshotTimeout is the time for copying one snapshot.
const snapshotTimeout = 2 * time.Minute

// KeepSnapshots copies the leader's latest snapshot and keys to this node, until ctx ends. So any survivor has them.
func (f Files) KeepSnapshots(ctx context.Context) error {
	for range backoff.Ticks(ctx, peersLook) {
		s, err := f.Look(ctx)
		if err != nil || !keptOnDisks(s) || f.Leading.Load() {
			continue
		}
		live, _ := s.Around()
		for _, peer := range f.peers(live, mainlink.Snapshots) {
			err = errors.Join(err, f.CopySnapshot(ctx, peer))
		}
		if err != nil && ctx.Err() == nil {
			f.Log.Warn("cannot copy the leader's etcd snapshot, retrying", "error", err)
		}
	}
	return context.Cause(ctx)
}

// CopySnapshot copies the latest files at a URL if the node there leads, unless this node has them intact.
func (f Files) CopySnapshot(ctx context.Context, url string) error {
	ctx, cancel := context.WithTimeout(ctx, snapshotTimeout)
	defer cancel()
	var theirs offer
	if err := f.fetch(ctx, url, offerName, decodeInto(&theirs)); err != nil {
		return err
	}
	own, all, err := f.Snapshots.offer()
	if err != nil {
		return err
	}
	if !theirs.KeysSaved.IsZero() && !theirs.KeysSaved.Equal(own.KeysSaved) { // first: a restore prefers these keys
		if err := f.fetch(ctx, url, keysName, f.copyKeys); err != nil {
			return err
		}
	}
	latest := theirs.Snapshot
	if latest == nil {
		return nil
	}
	copied, found := lists.Find(all, func(i snapshot.Info) bool { return i.Name == latest.Name })
	if found && f.Snapshots.isIntact(copied) {
		return nil
	}
	return f.fetch(ctx, url, latest.Name, func(r io.Reader) error {
		_, err := f.Snapshots.Add(ctx, latest.Time, latest.Revision, r)
		return err
	})
}

func (f Files) copyKeys(r io.Reader) error {
	var keys snapshot.Latest
	if err := decodeInto(&keys)(r); err != nil {
		return err
	}
	f.Snapshots.setting.Lock()
	defer f.Snapshots.setting.Unlock()
	if f.Leading.Load() { // its own keys are newer
		return nil
	}
	return f.Snapshots.Dir.SetLatest(keys)
}

func decodeInto[T any](value *T) func(io.Reader) error {
	return func(r io.Reader) error { return json.NewDecoder(r).Decode(value) }
}

// fetch calls use with a file, unless the node has none.
func (f Files) fetch(ctx context.Context, url, name string, use func(io.Reader) error) error {
	url += "/" + name
	resp, err := nodecall.Request{URL: url}.Expect(ctx, f.Transport, http.StatusOK)
	if refusal, refused := errors.AsType[*nodecall.Refusal](err); refused && refusal.Status == http.StatusNotFound {
		return nil
	}
	if err != nil {
		return fmt.Errorf("get %s: %w", url, err)
	}
	defer resp.Body.Close()
	return use(resp.Body)
}
