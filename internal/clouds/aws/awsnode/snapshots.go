package awsnode

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"devctl/internal/clouds/aws"
	"devctl/internal/etcd/snapshot"
)

// bucketSnapshots stores snapshots in S3. A main node can add objects there but not delete them. The bucket's own rules
// remove old snapshots.
type bucketSnapshots struct {
	aws.Client
	folder string // s3://bucket/folder
}

// Add first writes the snapshot to the machine's disk, because S3 needs its size and its hash before the content.
func (b bucketSnapshots) Add(ctx context.Context, begun time.Time, revision int64, r io.Reader) (info snapshot.Info, err error) {
	client, err := b.Here(ctx)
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
	return info, client.Put(ctx, b.folder+"/"+info.Object(), nil, whole, info.Size, info.SHA256)
}
