package redisops

import (
	"bufio"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"devctl/internal/backup/rdb"
	"devctl/internal/ops"
	"devctl/internal/redis"
	"devctl/internal/redis/scan"
)

// Source is where an import gets its data: a scan.Source, or a File.
type Source interface {
	Read(context.Context, scan.Sink) error
	// OneDatabase reports whether the user has chosen one database of it.
	OneDatabase() bool
}

// File is an RDB file, which may be compressed with gzip.
type File struct{ In io.Reader }

// OneDatabase reports false, because a file is imported as a whole.
func (File) OneDatabase() bool { return false }

// Read gives the sink all entries. It only finds some damage at the end.
func (f File) Read(ctx context.Context, to scan.Sink) error {
	in, err := unzip(interruptibly(ctx, f.In))
	if err != nil {
		return err
	}

	for entries := rdb.NewReader(in); ; {
		e, err := entries.Next()
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case errors.As(err, new(rdb.UnknownError)):
			return ops.WithNext(err, "import from the running server, which works with any version, "+
				"or start one with this file: give its redis:// URL in place of the file")
		case errors.Is(err, io.ErrUnexpectedEOF):
			return errors.New("the file is incomplete")
		case err != nil:
			return err
		}
		if err := to.Add(e); err != nil {
			return err
		}
	}
}

// interruptibly returns a reader that fails when ctx ends, even if in is a pipe that stays silent.
func interruptibly(ctx context.Context, in io.Reader) io.Reader {
	r, w := io.Pipe()
	context.AfterFunc(ctx, func() { w.CloseWithError(context.Cause(ctx)) })
	go func() {
		_, err := io.Copy(w, in)
		w.CloseWithError(err)
	}()
	return r
}

func unzip(file io.Reader) (io.Reader, error) {
	in := bufio.NewReader(file)
	if start, _ := in.Peek(2); string(start) != "\x1f\x8b" { // the next read returns the error again
		return in, nil
	}
	plain, err := gzip.NewReader(in)
	if err != nil {
		return nil, fmt.Errorf("decompress the file: %w", err)
	}
	return plain, nil
}

// Loss is one kind of data that the target cannot store.
type Loss struct {
	What     string
	Keys     int
	Examples []string
}

const maxExamples = 3

func (l Loss) String() string {
	text := fmt.Sprintf("%s: %s, such as", l.What, ops.Count(l.Keys, "key", "keys"))
	if l.Keys == len(l.Examples) {
		text = l.What + ":"
	}
	for _, key := range l.Examples {
		text += fmt.Sprintf(" %.60q", key)
	}
	return text
}

// Result is what an import has found in its source.
type Result struct {
	Keys, Libraries int
	Expired         int // keys that are left out
	Losses          []Loss
	Notes           []string
}

// staging collects the data of a source in a file, so that nothing is written before all of it is known to be usable.
type staging struct {
	Result
	file   *os.File
	writer *rdb.Writer
	show   ops.Progress

	databases   uint64 // of the target
	oneDatabase bool
	expected    int64
	shown       time.Time
}

// newStaging creates a file without a name in dir. It is gone when it is closed, or when devctl is killed.
func newStaging(dir string) (*staging, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("create a temporary file: %w", err)
	}
	file, err := os.CreateTemp(dir, "import-*.rdb")
	if err != nil {
		return nil, fmt.Errorf("create a temporary file: %w", err)
	}
	if err := os.Remove(file.Name()); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return &staging{file: file, writer: rdb.NewWriter(file)}, nil
}

func (s *staging) Expect(keys int64) { s.expected = keys }

func (s *staging) Note(text string) {
	if !slices.Contains(s.Notes, text) {
		s.Notes = append(s.Notes, text)
	}
}

func (s *staging) Lose(key, what string) {
	at := slices.IndexFunc(s.Losses, func(l Loss) bool { return l.What == what })
	if at < 0 {
		at = len(s.Losses)
		s.Losses = append(s.Losses, Loss{What: what})
	}

	loss := &s.Losses[at]
	loss.Keys++
	if len(loss.Examples) < maxExamples {
		loss.Examples = append(loss.Examples, key)
	}
}

func (s *staging) Add(e rdb.Entry) error {
	now := time.Now()
	if e.Key != nil && e.DB >= s.databases && s.oneDatabase {
		s.Note(fmt.Sprintf("The keys of database %d are now in database 0.", e.DB))
		e.DB = 0
	}

	switch {
	case e.Key == nil:
		s.Libraries++
	case e.Expired(now):
		s.Expired++
		return nil
	case e.DB >= s.databases:
		s.Lose(string(e.Key), fmt.Sprintf("keys in database %d, which the target does not have", e.DB))
		return nil
	case len(e.Payload) > redis.MaxValue:
		s.Lose(string(e.Key), fmt.Sprintf("keys of more than %d MiB", redis.MaxValue>>20))
		return nil
	default:
		s.Keys++
	}

	if now.Sub(s.shown) > progressEvery {
		s.shown = now
		s.show.Wait("the source: " + keysOf(int64(s.Keys), s.expected))
	}
	if err := s.writer.Write(e); err != nil {
		return fmt.Errorf("write a temporary file: %w", err)
	}
	return nil
}

// finish completes the file, and returns its size.
func (s *staging) finish() (int64, error) {
	if err := s.writer.Close(); err != nil {
		return 0, fmt.Errorf("write a temporary file: %w", err)
	}
	return s.file.Seek(0, io.SeekCurrent)
}

// progressEvery is the time between two reports of progress.
const progressEvery = time.Second

// keysOf describes progress. total may be 0, or too low.
func keysOf(done, total int64) string {
	if total < done || total == 0 {
		return ops.Count(int(done), "key", "keys") + " so far"
	}
	return fmt.Sprintf("%d of %d keys", done, total)
}
