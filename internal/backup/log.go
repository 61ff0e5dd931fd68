package backup

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"devctl/internal/backup/wal"
	"devctl/internal/base/atomicfile"
	"devctl/internal/base/lists"
)

// LogReader reads the archives of PostgreSQL servers.
type LogReader interface {
	// Entries lists those of a server, or of all servers for "".
	Entries(ctx context.Context, server string) ([]wal.Entry, error)
	// ReadEntries calls use for one entry after the other. content is only valid until use returns.
	// Only use can notice damage, with LogCipher.Open.
	ReadEntries(ctx context.Context, entries []wal.Entry, use func(e wal.Entry, content []byte) error) error
}

// LogWriter adds to them.
type LogWriter interface {
	// AddEntry succeeds if the entry already exists.
	AddEntry(ctx context.Context, e wal.Entry, content []byte) error
}

const (
	// LogDir is the folder with the entries, in a Dir or a bucket.
	LogDir = "postgres"
	// LogIndexDir has a file for each entry of a Dir, with its size. Docker can only list a folder by reading all of it.
	LogIndexDir = "postgres-index"
)

// minLogAge is how long entries stay under any rule. A base backup may take hours.
const minLogAge = 24 * time.Hour

// ReadEach implements ReadEntries for a place that opens one entry.
func ReadEach(entries []wal.Entry, open func(wal.Entry) (io.ReadCloser, error), use func(wal.Entry, []byte) error) error {
	var content bytes.Buffer
	for _, e := range entries {
		file, err := open(e)
		if err == nil {
			err = readContent(&content, file)
		}
		if err != nil {
			return fmt.Errorf("read %s: %w", e.Name(), err)
		}
		if err := use(e, content.Bytes()); err != nil {
			return err
		}
	}
	return nil
}

// readContent replaces the content of a buffer with that of an entry.
func readContent(into *bytes.Buffer, content io.ReadCloser) error {
	into.Reset()
	size, err := into.ReadFrom(io.LimitReader(content, wal.MaxSize+1))
	if size > wal.MaxSize {
		err = fmt.Errorf("the entry has more than %d bytes", wal.MaxSize)
	}
	return errors.Join(err, content.Close())
}

func (d Dir) entry(folder string, e wal.Entry) string {
	return filepath.Join(string(d), folder, e.Name())
}

// AddEntry implements LogWriter.
func (d Dir) AddEntry(_ context.Context, e wal.Entry, content []byte) error {
	create := func(folder string, content []byte) error {
		path := d.entry(folder, e)
		err := os.MkdirAll(filepath.Dir(path), 0o700)
		if err == nil {
			err = atomicfile.Create(path, filepath.Dir(path), content, 0o600)
		}
		if err != nil && !errors.Is(err, fs.ErrExist) {
			return fmt.Errorf("write a backup: %w", err)
		}
		return nil
	}
	if err := create(LogDir, content); err != nil {
		return err
	}

	stored, err := os.Stat(d.entry(LogDir, e)) // an earlier try may have written it
	if err != nil {
		return fmt.Errorf("write a backup: %w", err)
	}
	return create(LogIndexDir, strconv.AppendInt(nil, stored.Size(), 10))
}

// Entries implements LogReader. It leaves out those whose file is lost or has another size, so nothing builds on them.
func (d Dir) Entries(_ context.Context, server string) ([]wal.Entry, error) {
	all, err := d.indexed(server)
	return lists.Filter(all, d.hasEntry), err
}

func (d Dir) hasEntry(e wal.Entry) bool {
	stored, err := os.Stat(d.entry(LogDir, e))
	if err != nil {
		return false
	}
	size, _ := os.ReadFile(d.entry(LogIndexDir, e)) // older entries have none
	return len(size) == 0 || string(size) == strconv.FormatInt(stored.Size(), 10)
}

// indexed is Entries with the damaged ones.
func (d Dir) indexed(server string) ([]wal.Entry, error) {
	names, err := d.entryNames()
	return wal.Select(names, server), err
}

func (d Dir) entryNames() (names []string, err error) {
	files, err := os.ReadDir(filepath.Join(string(d), LogIndexDir))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("list backups: %w", err)
	}
	for _, f := range files {
		names = append(names, f.Name())
	}
	return names, nil
}

// ReadEntries implements LogReader.
func (d Dir) ReadEntries(_ context.Context, entries []wal.Entry, use func(wal.Entry, []byte) error) error {
	return ReadEach(entries, func(e wal.Entry) (io.ReadCloser, error) { return os.Open(d.entry(LogDir, e)) }, use)
}

// pruneLog removes the entries that neither the rule nor one of the backups keeps.
func (d Dir) pruneLog(rule Rule) error {
	names, err := d.entryNames()
	if len(names) == 0 {
		return err
	}
	backups, err := d.List()
	if err != nil {
		return err
	}
	for e, horizon := range rule.expired(wal.Select(names, ""), backups) {
		if stored, err := os.Stat(d.entry(LogIndexDir, e)); err != nil || stored.ModTime().After(horizon) { // its writer chose the name
			continue
		}
		if err := errors.Join(os.RemoveAll(d.entry(LogIndexDir, e)), os.RemoveAll(d.entry(LogDir, e))); err != nil {
			return fmt.Errorf("remove an old backup: %w", err)
		}
	}
	return nil
}

// expired returns the entries that neither the rule nor one of the backups keeps. Each has the time since when all
// times can be restored.
func (r Rule) expired(all []wal.Entry, backups []Info) map[wal.Entry]time.Time {
	out := map[wal.Entry]time.Time{}
	horizon := time.Now().Add(-max(r.Age, minLogAge))
	for _, e := range wal.Expired(all, pointsOf(backups), horizon) {
		out[e] = horizon
	}
	if !r.Since.After(horizon) {
		return out
	}

	based := map[wal.Archive]bool{} // the others may have the pieces of their first base backup
	for _, e := range all {
		based[e.Archive] = based[e.Archive] || e.Kind == wal.Base && !e.Time.After(r.Since)
	}
	for _, e := range wal.Expired(all, pointsOf(backups), r.Since) {
		if based[e.Archive] {
			out[e] = r.Since
		}
	}
	return out
}

func pointsOf(backups []Info) (points []wal.Point) {
	for _, b := range backups {
		points = append(points, b.Postgres...)
	}
	return points
}

func entryOf(r *http.Request) (wal.Entry, error) {
	e, valid := wal.Parse(r.PathValue("entry"))
	if !valid {
		return e, fmt.Errorf("%q is not the name of an entry", r.PathValue("entry"))
	}
	return e, nil
}

func (s server) addEntry(_ http.ResponseWriter, r *http.Request) error {
	var content bytes.Buffer
	content.Grow(int(min(r.ContentLength, wal.MaxSize)) + bytes.MinRead)
	unread := readContent(&content, r.Body)
	e, err := entryOf(r)
	if err := errors.Join(unread, err); err != nil {
		return err
	}
	if e.Kind == wal.Piece && e.Number == 0 { // this makes room for the new base backup; finish reports an error
		_ = s.dir.pruneLog(s.rule)
	}
	return s.dir.AddEntry(r.Context(), e, content.Bytes())
}

func (s server) entries(w http.ResponseWriter, r *http.Request) error {
	all, err := s.dir.Entries(r.Context(), "")
	if err != nil {
		return err
	}
	return json.NewEncoder(w).Encode(lists.Map(all, wal.Entry.Name))
}

func (s server) readEntry(w http.ResponseWriter, r *http.Request) error {
	e, err := entryOf(r)
	if err == nil {
		http.ServeFile(w, r, s.dir.entry(LogDir, e))
	}
	return err
}

func entryPath(e wal.Entry) string { return LogDir + "/" + url.PathEscape(e.Name()) }

// AddEntry implements LogWriter.
func (s Remote) AddEntry(ctx context.Context, e wal.Entry, content []byte) error {
	answer, err := s.ask(ctx, http.MethodPut, entryPath(e), bytes.NewReader(content))
	if err != nil {
		return err
	}
	return answer.Close()
}

// Entries implements LogReader.
func (s Remote) Entries(ctx context.Context, server string) ([]wal.Entry, error) {
	answer, err := s.ask(ctx, http.MethodGet, LogDir, nil)
	if err != nil {
		return nil, err
	}
	defer answer.Close()
	var names []string
	err = json.NewDecoder(answer).Decode(&names)
	return wal.Select(names, server), err
}

// ReadEntries implements LogReader.
func (s Remote) ReadEntries(ctx context.Context, entries []wal.Entry, use func(wal.Entry, []byte) error) error {
	return ReadEach(entries, func(e wal.Entry) (io.ReadCloser, error) { return s.ask(ctx, http.MethodGet, entryPath(e), nil) }, use)
}
