package s3store

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"path"
	"strings"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"devctl/internal/backup"
	"devctl/internal/clouds/aws"
)

// Backups are the backups in a folder.
//
// S3 needs the size and the hash of an object before its content. A shard may be larger than a main node's memory, so
// its file is split into objects of one size: shard-1.rdb.TRY.0, shard-1.rdb.TRY.1 and so on. An interrupted backup is tried
// again, with other objects.
type Backups struct {
	Connect Connect
	Folder  string      // s3://bucket/folder
	Piece   int         // bytes; 0 means pieceSize
	Header  http.Header // of each new object
}

const pieceSize = 16 << 20

func (b Backups) object(name string, shard int, try string, piece int) string {
	file := backup.FileName(shard)
	if try != "" { // an older devctl did not name it
		file += "." + try
	}
	return fmt.Sprintf("%s/%s/%s.%d", b.Folder, name, file, piece)
}

// List describes all backups, the latest first.
func (b Backups) List(ctx context.Context) ([]backup.Info, error) {
	client, err := b.Connect(ctx)
	if err != nil {
		return nil, err
	}
	objects, err := client.List(ctx, b.Folder+"/"+backup.InfoDir+"/")
	if err != nil {
		return nil, err
	}
	var all []backup.Info
	for _, o := range objects {
		name := strings.TrimSuffix(path.Base(o.Key), path.Ext(o.Key))
		if _, err := backup.Begun(name); err != nil {
			continue // ignore other objects
		}
		info, err := backup.ReadInfo(ctx, client, b.Folder, name)
		if err != nil {
			return nil, err
		}
		all = append(all, info)
	}
	backup.Sort(all)
	return all, nil
}

// Write stores the file of one shard in the bucket.
func (b Backups) Write(ctx context.Context, name string, shard int, file io.Reader) (backup.File, error) {
	client, err := b.Connect(ctx)
	if err != nil {
		return backup.File{}, err
	}
	try := strings.ToLower(rand.Text()[:8])
	w := &pieceWriter{size: cmp.Or(b.Piece, pieceSize), put: func(piece int, content []byte) error {
		return put(ctx, client, b.object(name, shard, try, piece), b.Header, content)
	}}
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
func (b Backups) Finish(ctx context.Context, info backup.Info) error {
	client, err := b.Connect(ctx)
	if err != nil {
		return err
	}
	text, err := json.Marshal(info)
	if err != nil {
		return fmt.Errorf("describe backup %s: %w", info.Name, err)
	}
	return put(ctx, client, backup.InfoObject(b.Folder, info.Name), b.Header, text)
}

// Find reads the description of a backup.
func (b Backups) Find(ctx context.Context, name string) (backup.Info, error) {
	if _, err := backup.Begun(name); err != nil { // the name comes from a request
		return backup.Info{}, err
	}
	client, err := b.Connect(ctx)
	if err != nil {
		return backup.Info{}, err
	}
	return backup.ReadInfo(ctx, client, b.Folder, name)
}

// Open opens the file of one shard. It reads one piece after the other.
func (b Backups) Open(ctx context.Context, info backup.Info, shard int) (io.ReadCloser, error) {
	client, err := b.Connect(ctx)
	if err != nil {
		return nil, err
	}
	next, file := 0, info.Files()[shard]
	return &pieceReader{left: file.Size, open: func() (io.ReadCloser, error) {
		object := b.object(info.Name, shard, file.Try, next)
		resp, err := client.Open(ctx, object)
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", object, err)
		}
		next++
		return resp.Body, nil
	}}, nil
}

// parallelLookups is how many pieces CheckSize asks for at once.
const parallelLookups = 16

// CheckSize implements backup.Place. It asks for each piece, because main nodes may not list the backups.
// For the same reason, S3 answers 403 for a lost one. The same permission has just read the description.
func (b Backups) CheckSize(ctx context.Context, info backup.Info, shard int) error {
	client, err := b.Connect(ctx)
	if err != nil {
		return err
	}

	file, size := info.Files()[shard], int64(cmp.Or(b.Piece, pieceSize))
	var total atomic.Int64
	lookups, ctx := errgroup.WithContext(ctx)
	lookups.SetLimit(parallelLookups)
	for piece := range int((file.Size + size - 1) / size) {
		lookups.Go(func() error {
			stored, err := client.Size(ctx, b.object(info.Name, shard, file.Try, piece))
			if aws.Code(err) == http.StatusText(http.StatusForbidden) {
				return fmt.Errorf("%w: %w", fs.ErrNotExist, err)
			}
			total.Add(stored)
			return err
		})
	}
	if err := lookups.Wait(); err != nil {
		return err
	}
	return file.CompareSize(total.Load())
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
