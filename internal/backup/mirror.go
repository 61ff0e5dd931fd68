package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"devctl/internal/backup/wal"
	"devctl/internal/base/lists"
	"devctl/internal/base/wake"
)

// Mirror is a Place on several machines. It writes to all that run, and reads with Replicas.
// CatchUp gives a machine what it has missed, and repairs its files.
type Mirror struct {
	Own Remote
	// Peers returns the other machines that run.
	Peers func(context.Context) ([]Remote, error)
	// Damaged gets a request when a reader finds a damaged file on this machine.
	Damaged wake.Signal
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
	own := Replicas{m.Own}
	return m.spread(ctx, func(ctx context.Context, peer Remote) error { return copyBackup(ctx, peer, own, info) })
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
func copyBackup(ctx context.Context, to Place, from Replicas, info Info) error {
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

// copyFiles takes each file from the first machine that has it intact. A damaged one fails before it is stored.
func copyFiles(ctx context.Context, to Store, from Replicas, info Info) error {
	for number := range info.Files() {
		err := from.read(ctx, info, number, func(file io.Reader) error {
			_, err := to.Write(ctx, info.Name, number, file)
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// replicas returns all machines that run, this one first.
func (m Mirror) replicas(ctx context.Context) (Replicas, error) {
	peers, err := m.Peers(ctx)
	return append(Replicas{ownReplica{m.Own, m.Damaged}}, ReplicasAt(peers)...), err
}

// ReplicasAt returns the reader for other machines.
func ReplicasAt(peers []Remote) Replicas {
	return lists.Map(peers, func(peer Remote) Replica { return peer })
}

// ownReplica reports the damage that readers find.
type ownReplica struct {
	Remote
	damaged wake.Signal
}

func (r ownReplica) noted(err error) error {
	if errors.Is(err, ErrDamaged) {
		r.damaged.Send()
	}
	return err
}

func (r ownReplica) Check(ctx context.Context, info Info, number int) error {
	return r.noted(r.Remote.Check(ctx, info, number))
}

func (r ownReplica) ReadEntries(ctx context.Context, entries []wal.Entry, use func(wal.Entry, []byte) error) error {
	return r.noted(r.Remote.ReadEntries(ctx, entries, use))
}

// Find implements Reader. If this machine has the backup, a peer that hangs only delays it a little.
func (m Mirror) Find(ctx context.Context, name string) (Info, error) {
	all, err := m.replicas(ctx)
	own, lacking := m.Own.Find(ctx, name)
	if lacking != nil && err != nil {
		return Info{}, err
	}
	if lacking != nil {
		return all.Find(ctx, name)
	}
	ctx, cancel := context.WithTimeout(ctx, peerGrace)
	defer cancel()
	if agreed, err := all.Find(ctx, name); err == nil {
		return agreed, nil
	}
	return own, nil
}

// Open implements Reader.
func (m Mirror) Open(ctx context.Context, info Info, number int) (io.ReadCloser, error) {
	all, err := m.replicas(ctx)
	if err != nil {
		return nil, err
	}
	return all.Open(ctx, info, number)
}

// CheckSize implements Place. One copy is enough, because the other machines repair theirs with it.
func (m Mirror) CheckSize(ctx context.Context, info Info, number int) error {
	lacking := m.Own.CheckSize(ctx, info, number)
	if lacking == nil {
		return nil
	}

	m.Damaged.Send()
	peers, err := m.Peers(ctx)
	for _, peer := range peers {
		if peer.CheckSize(ctx, info, number) == nil {
			return nil
		}
	}
	return errors.Join(lacking, err)
}

// Entries implements LogReader. It needs two answers, because an entry may only have two copies.
func (m Mirror) Entries(ctx context.Context, server string) ([]wal.Entry, error) {
	all, err := m.replicas(ctx)
	if err != nil {
		return nil, err
	}
	entries, failures := all.entries(ctx, server)
	if len(all)-len(failures) < min(2, len(all)) {
		return nil, fmt.Errorf("list the archives on the servers: %w", errors.Join(failures...))
	}
	return entries, nil
}

// ReadEntries implements LogReader.
func (m Mirror) ReadEntries(ctx context.Context, entries []wal.Entry, use func(wal.Entry, []byte) error) error {
	all, err := m.replicas(ctx)
	if err != nil {
		return err
	}
	return all.ReadEntries(ctx, entries, use)
}
