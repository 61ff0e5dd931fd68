package awsnode

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"devctl/internal/backup"
	"devctl/internal/clouds/aws"
)

// bucketBackups stores backups in S3. A main node can add objects there, but neither change nor delete them. The bucket's own
// rules remove old backups.
//
// S3 needs the size and the hash of an object before its content. A shard may be larger than a main node's memory, so
// its file is split into objects of one size: shard-1.rdb.TRY.0, shard-1.rdb.TRY.1 and so on. An interrupted backup is tried
// again, with other objects.
type bucketBackups struct {
	aws.Client
	folder string // s3://bucket/folder
	piece  int    // bytes
}

const (
	pieceSize    = 16 << 20
	pieceTimeout = time.Minute // for one piece
)

func (b bucketBackups) object(name string, shard int, try string, piece int) string {
	file := backup.FileName(shard)
	if try != "" { // an older devctl did not name it
		file += "." + try
	}
	return fmt.Sprintf("%s/%s/%s.%d", b.folder, name, file, piece)
}

func (b bucketBackups) put(ctx context.Context, object string, content []byte) error {
	ctx, cancel := context.WithTimeout(ctx, pieceTimeout)
	defer cancel()
	sum := sha256.Sum256(content)
	// The machine's rights demand this header.
	return b.Put(ctx, object, http.Header{"If-None-Match": {"*"}}, bytes.NewReader(content), int64(len(content)), hex.EncodeToString(sum[:]))
}

// Write stores the file of one shard in the bucket.
func (b bucketBackups) Write(ctx context.Context, name string, shard int, file io.Reader) (backup.File, error) {
	client, err := b.Here(ctx)
	if err != nil {
		return backup.File{}, err
	}
	b.Client = client
	try := strings.ToLower(rand.Text()[:8])
	w := &pieceWriter{size: b.piece, put: func(piece int, content []byte) error { return b.put(ctx, b.object(name, shard, try, piece), content) }}
	kept, err := backup.Copy(w, file)
	kept.Try = try
	if err != nil {
		return backup.File{}, err
	}
	return kept, w.flush()
}

// pieceWriter splits what is written into pieces.
type pieceWriter struct {
	size   int
	put    func(piece int, content []byte) error
	buffer []byte
	done   int
}

func (w *pieceWriter) Write(p []byte) (n int, err error) {
	for len(p) > 0 {
		some := min(len(p), w.size-len(w.buffer))
		w.buffer, p, n = append(w.buffer, p[:some]...), p[some:], n+some
		if len(w.buffer) == w.size {
			if err := w.flush(); err != nil {
				return n, err
			}
		}
	}
	return n, nil
}

func (w *pieceWriter) flush() error {
	if len(w.buffer) == 0 {
		return nil
	}
	err := w.put(w.done, w.buffer)
	w.buffer, w.done = w.buffer[:0], w.done+1
	return err
}

// Finish writes the description. The bucket's rules define how long backups stay.
func (b bucketBackups) Finish(ctx context.Context, info backup.Info) error {
	client, err := b.Here(ctx)
	if err != nil {
		return err
	}
	b.Client = client
	text, err := json.Marshal(info)
	if err != nil {
		return fmt.Errorf("describe backup %s: %w", info.Name, err)
	}
	return b.put(ctx, backup.InfoObject(b.folder, info.Name), text)
}

// Find reads the description of a backup.
func (b bucketBackups) Find(ctx context.Context, name string) (backup.Info, error) {
	if _, err := backup.Begun(name); err != nil { // the name comes from a request
		return backup.Info{}, err
	}
	client, err := b.Here(ctx)
	if err != nil {
		return backup.Info{}, err
	}
	return backup.ReadInfo(ctx, client, b.folder, name)
}

// Open opens the file of one shard. It reads one piece after the other.
func (b bucketBackups) Open(ctx context.Context, info backup.Info, shard int) (io.ReadCloser, error) {
	client, err := b.Here(ctx)
	if err != nil {
		return nil, err
	}
	b.Client = client
	next, file := 0, info.Files()[shard]
	return &pieceReader{left: file.Size, open: func() (io.ReadCloser, error) {
		object := b.object(info.Name, shard, file.Try, next)
		resp, err := b.Client.Open(ctx, object)
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", object, err)
		}
		next++
		return resp.Body, nil
	}}, nil
}

// pieceReader joins the pieces again.
type pieceReader struct {
	left int64 // bytes
	open func() (io.ReadCloser, error)
	now  io.ReadCloser
}

func (r *pieceReader) Read(p []byte) (int, error) {
	for r.left > 0 {
		if r.now == nil {
			var err error
			if r.now, err = r.open(); err != nil {
				return 0, err
			}
		}
		n, err := r.now.Read(p)
		r.left -= int64(n)
		if errors.Is(err, io.EOF) {
			err = r.Close()
		}
		if n > 0 || err != nil {
			return n, err
		}
	}
	return 0, io.EOF
}

func (r *pieceReader) Close() error {
	if r.now == nil {
		return nil
	}
	err := r.now.Close()
	r.now = nil
	return err
}
