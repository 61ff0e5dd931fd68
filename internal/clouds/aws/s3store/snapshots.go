package s3store

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"time"

	"devctl/internal/etcd/snapshot"
)

// Snapshots are the snapshots of etcd in a folder.
type Snapshots struct {
	Connect Connect
	Folder  string // s3://bucket/folder
}

// Add first writes the snapshot to the machine's disk, because S3 needs its size and its hash before the content.
func (b Snapshots) Add(ctx context.Context, begun time.Time, revision int64, r io.Reader) (info snapshot.Info, err error) {
	client, err := b.Connect(ctx)
	if err != nil {
		return snapshot.Info{}, err
	}
	dir, err := os.MkdirTemp("", "devctl-snapshot-*") // 0700
	if err != nil {
		return snapshot.Info{}, fmt.Errorf("store a snapshot: %w", err)
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	file := filepath.Join(dir, "snapshot.db")
	if info, err = snapshot.Write(file, r); err != nil {
		return snapshot.Info{}, err
	}
	info = info.Begun(begun, revision)
	whole, err := os.Open(file)
	if err != nil {
		return snapshot.Info{}, fmt.Errorf("store a snapshot: %w", err)
	}
	defer func() { _ = whole.Close() }()
	return info, client.Put(ctx, b.Folder+"/"+info.Object(), nil, whole, info.Size, info.SHA256)
}

// List describes all snapshots, the latest first.
func (b Snapshots) List(ctx context.Context) ([]snapshot.Info, error) {
	client, err := b.Connect(ctx)
	if err != nil {
		return nil, err
	}
	objects, err := client.List(ctx, b.Folder+"/")
	var all []snapshot.Info
	for _, o := range objects {
		if info, err := snapshot.ParseObject(path.Base(o.Key), o.Size); err == nil { // ignore other objects
			all = append(all, info)
		}
	}
	snapshot.Sort(all)
	return all, err
}

// Open opens a snapshot.
func (b Snapshots) Open(ctx context.Context, info snapshot.Info) (io.ReadCloser, error) {
	client, err := b.Connect(ctx)
	if err != nil {
		return nil, err
	}
	resp, err := client.Open(ctx, b.Folder+"/"+info.Object())
	if err != nil {
		return nil, fmt.Errorf("read snapshot %s: %w", info.Name, err)
	}
	return resp.Body, nil
}

// PutLatest replaces the keys that are newer than the snapshots.
func (b Snapshots) PutLatest(ctx context.Context, keys snapshot.Latest) error {
	client, err := b.Connect(ctx)
	if err != nil {
		return err
	}
	text, _ := json.Marshal(keys) // it is plain data
	return put(ctx, client, b.Folder+"/"+snapshot.LatestFile, nil, text)
}

// Latest returns these keys, or nil if there are none.
func (b Snapshots) Latest(ctx context.Context) (keys *snapshot.Latest, err error) {
	client, err := b.Connect(ctx)
	if err != nil {
		return nil, err
	}
	object := b.Folder + "/" + snapshot.LatestFile
	if found, err := client.Exists(ctx, object); err == nil && !found {
		return nil, nil
	}
	resp, err := client.Open(ctx, object)
	if err == nil {
		defer func() { _ = resp.Body.Close() }()
		err = json.NewDecoder(resp.Body).Decode(&keys)
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", object, err)
	}
	return keys, nil
}
