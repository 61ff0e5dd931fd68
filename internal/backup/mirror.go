package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"devctl/internal/backup/wal"
)

// Mirror is a Place on several machines. It writes to all that run, and reads from any that has a file.
// Dir.CatchUp gives a machine what it has missed.
type Mirror struct {
	Own Remote
	// Peers returns the other machines that run.
	Peers func(context.Context) ([]Remote, error)
}

// peerGrace is how long the other peers may take after the first one has a copy. A dying peer must not stop backups.
const peerGrace = 3 * time.Second

// Write implements Store. The peers get the file in Finish.
func (m Mirror) Write(ctx context.Context, name string, number int, file io.Reader) (File, error) {
	return m.Own.Write(ctx, name, number, file)
}

// Finish implements Store.
func (m Mirror) Finish(ctx context.Context, info Info) error {
	if err := m.Own.Finish(ctx, info); err != nil {
		return err
	}
	return m.spread(ctx, func(ctx context.Context, peer Remote) error { return copyBackup(ctx, peer, m.Own, info) })
}

// AddEntry implements LogWriter.
func (m Mirror) AddEntry(ctx context.Context, e wal.Entry, content []byte) error {
	if err := m.Own.AddEntry(ctx, e, content); err != nil {
		return err
	}
	return m.spread(ctx, func(ctx context.Context, peer Remote) error { return peer.AddEntry(ctx, e, content) })
}

// spread writes to all peers at once. It fails if there are peers, and none has got a copy.
func (m Mirror) spread(ctx context.Context, write func(context.Context, Remote) error) error {
	peers, err := m.Peers(ctx)
	if err != nil || len(peers) == 0 {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var writing sync.WaitGroup
	var copied atomic.Bool
	failures := make([]error, len(peers))
	for n, peer := range peers {
		writing.Go(func() {
			failures[n] = write(ctx, peer)
			if failures[n] == nil && !copied.Swap(true) {
				time.AfterFunc(peerGrace, cancel)
			}
		})
	}
	writing.Wait()
	if copied.Load() {
		return nil
	}
	return fmt.Errorf("copy to a second server: %w", errors.Join(failures...))
}

// copyBackup copies a whole backup, and checks its files.
func copyBackup(ctx context.Context, to Place, from Reader, info Info) error {
	err := copyFiles(ctx, to, from, info)
	if err == nil {
		err = to.Finish(ctx, info)
	}
	if err == nil {
		return nil
	}
	if _, missing := to.Find(ctx, info.Name); missing == nil { // the leader and the machine itself may both copy it
		return nil
	}
	return fmt.Errorf("copy backup %s: %w", info.Name, err)
}

func copyFiles(ctx context.Context, to Store, from Reader, info Info) error {
	for number, described := range info.Files() {
		file, err := from.Open(ctx, info, number)
		if err != nil {
			return err
		}
		copied, err := to.Write(ctx, info.Name, number, file)
		if err := errors.Join(err, file.Close()); err != nil {
			return err
		}
		if copied.SHA256 != described.SHA256 {
			return fmt.Errorf("%s is damaged", FileName(number))
		}
	}
	return nil
}

// first returns the answer of this machine, or else of the first peer that has one.
func first[T any](ctx context.Context, m Mirror, ask func(Remote) (T, error)) (T, error) {
	found, failure := ask(m.Own)
	if failure == nil {
		return found, nil
	}
	peers, err := m.Peers(ctx)
	if err != nil {
		return found, err
	}
	for _, peer := range peers {
		found, err := ask(peer)
		if err == nil {
			return found, nil
		}
		if !errors.Is(err, fs.ErrNotExist) { // it may have the file
			failure = err
		}
	}
	return found, failure
}

// Find implements Reader.
func (m Mirror) Find(ctx context.Context, name string) (Info, error) {
	return first(ctx, m, func(r Remote) (Info, error) { return r.Find(ctx, name) })
}

// Open implements Reader.
func (m Mirror) Open(ctx context.Context, info Info, number int) (io.ReadCloser, error) {
	return first(ctx, m, func(r Remote) (io.ReadCloser, error) { return r.Open(ctx, info, number) })
}

// Entries implements LogReader. It needs an answer from one of the peers, because this machine may have missed entries.
func (m Mirror) Entries(ctx context.Context, server string) ([]wal.Entry, error) {
	peers, err := m.Peers(ctx)
	if err != nil {
		return nil, err
	}
	all, err := m.Own.Entries(ctx, server)
	if err != nil {
		return nil, err
	}
	var failures []error
	for _, peer := range peers {
		entries, err := peer.Entries(ctx, server)
		if err != nil {
			failures = append(failures, err)
		}
		all = append(all, entries...)
	}
	if len(peers) > 0 && len(failures) == len(peers) {
		return nil, fmt.Errorf("list the archives on the other servers: %w", errors.Join(failures...))
	}
	return distinct(all), nil
}

// distinct returns each entry once, sorted by name.
func distinct(entries []wal.Entry) []wal.Entry {
	names := map[string]bool{}
	for _, e := range entries {
		names[e.Name()] = true
	}
	return wal.Select(slices.Sorted(maps.Keys(names)), "")
}

// ReadEntries implements LogReader.
func (m Mirror) ReadEntries(ctx context.Context, entries []wal.Entry, use func(wal.Entry, []byte) error) error {
	open := func(e wal.Entry) (io.ReadCloser, error) {
		return first(ctx, m, func(r Remote) (io.ReadCloser, error) { return r.ask(ctx, http.MethodGet, entryPath(e), nil) })
	}
	return ReadEach(entries, open, use)
}
