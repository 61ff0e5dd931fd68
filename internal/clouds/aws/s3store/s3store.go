// Package s3store keeps backups and etcd snapshots in a bucket with the protocol of S3. It deletes nothing: the bucket's own rules
// remove old objects.
package s3store

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"time"

	"devctl/api"
	"devctl/internal/clouds/aws"
)

// Connect returns the client for the bucket. Each operation calls it, because a key may change.
type Connect func(context.Context) (aws.Client, error)

// Places returns the backups in a folder, and the snapshots next to them. seal is Snapshots.Key.
func Places(connect Connect, folder string, seal func(context.Context) (string, error)) (Backups, Snapshots) {
	snapshots := Snapshots{Connect: connect, Folder: folder + "/" + api.BucketSnapshots, Key: seal}
	return Backups{Connect: connect, Folder: folder}, snapshots
}

// putTimeout is the time limit for an object that fits into memory.
const putTimeout = time.Minute

func put(ctx context.Context, client aws.Client, object string, header http.Header, content []byte) error {
	ctx, cancel := context.WithTimeout(ctx, putTimeout)
	defer cancel()
	sum := sha256.Sum256(content)
	return client.Put(ctx, object, header, bytes.NewReader(content), int64(len(content)), hex.EncodeToString(sum[:]))
}
