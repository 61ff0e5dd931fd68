package s3store

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"time"

	"devctl/internal/clouds/aws"
	"devctl/internal/etcd/snapshot"
)

// Snapshots are the snapshots of etcd in a folder.
type Snapshots struct {
	Connect Connect
	Folder  string // s3://bucket/folder
	// Key returns the key that encrypts new objects. It is nil for a bucket that also has the keys of the nodes.
	Key func(context.Context) (string, error)
}

// Add first writes the snapshot to the machine's disk, to check that it is complete.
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
	whole, err := os.ReadFile(file)
	if err == nil {
		whole, err = b.seal(ctx, whole)
	}
	if err != nil {
		return snapshot.Info{}, fmt.Errorf("store a snapshot: %w", err)
	}
	return info, client.Put(ctx, b.Folder+"/"+info.Object(), nil, bytes.NewReader(whole), int64(len(whole)), fmt.Sprintf("%x", sha256.Sum256(whole)))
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

// Open opens a snapshot. It only calls findKey for an encrypted one.
func (b Snapshots) Open(ctx context.Context, info snapshot.Info, findKey func(id string) (string, error)) (io.ReadCloser, error) {
	client, err := b.Connect(ctx)
	if err != nil {
		return nil, err
	}
	plain, err := readPlain(ctx, client, b.Folder+"/"+info.Object(), findKey)
	if err != nil {
		return nil, fmt.Errorf("read snapshot %s: %w", info.Name, err)
	}
	return io.NopCloser(bytes.NewReader(plain)), nil
}

func readPlain(ctx context.Context, client aws.Client, object string, findKey func(id string) (string, error)) ([]byte, error) {
	resp, err := client.Open(ctx, object)
	if err != nil {
		return nil, err
	}
	defer func() { _ = resp.Body.Close() }()
	const sealRoom = 1 << 10
	content, err := io.ReadAll(io.LimitReader(resp.Body, snapshot.MaxSize+sealRoom))
	if err != nil {
		return nil, err
	}
	return unseal(content, findKey)
}

// PutLatest replaces the keys that are newer than the snapshots.
func (b Snapshots) PutLatest(ctx context.Context, keys snapshot.Latest) error {
	client, err := b.Connect(ctx)
	if err != nil {
		return err
	}
	text, _ := json.Marshal(keys) // it is plain data
	if text, err = b.seal(ctx, text); err != nil {
		return err
	}
	return put(ctx, client, b.Folder+"/"+snapshot.LatestFile, nil, text)
}

// Latest returns these keys, or nil if there are none.
func (b Snapshots) Latest(ctx context.Context, findKey func(id string) (string, error)) (keys *snapshot.Latest, err error) {
	client, err := b.Connect(ctx)
	if err != nil {
		return nil, err
	}
	object := b.Folder + "/" + snapshot.LatestFile
	if found, err := client.Exists(ctx, object); err == nil && !found {
		return nil, nil
	}
	text, err := readPlain(ctx, client, object, findKey)
	if err == nil {
		err = json.Unmarshal(text, &keys)
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", object, err)
	}
	return keys, nil
}
