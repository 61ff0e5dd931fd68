package serverstore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"slices"
	"sync"

	"devctl/internal/backup"
	"devctl/internal/backup/wal"
	"devctl/internal/base/lists"
	"devctl/internal/base/version"
	"devctl/internal/clouds/servers/shell"
)

// mirrored reads the backups from all servers that respond, because each may lack some. It is a driver.BucketBackups.
type mirrored struct {
	mu      sync.Mutex
	copies  []backups          // without those that did not respond
	listed  []backup.Info      // the last result of List
	homes   map[string]backups // a server with a backup, by its name
	entries map[string]int     // likewise for entries, as an index into sources
	sources []backups
}

// askAll asks all servers at once, because each wait for a dead one is long. The results are in their order.
func askAll[S, T any](servers []S, ask func(S) (T, error)) ([]T, []error) {
	found, failures := make([]T, len(servers)), make([]error, len(servers))
	var asking sync.WaitGroup
	for n, s := range servers {
		asking.Go(func() { found[n], failures[n] = ask(s) })
	}
	asking.Wait()
	return found, failures
}

// settle forgets the servers that are away. It returns their errors only if the others had nothing, because
// "there is no backup" must be true.
func (m *mirrored) settle(failures []error, found int) error {
	if found == 0 {
		return errors.Join(failures...)
	}
	var present []backups
	for n, b := range m.copies {
		if !errors.Is(failures[n], shell.ErrUnreachable) {
			present = append(present, b)
		}
	}
	m.copies = present
	return nil
}

func (m *mirrored) List(ctx context.Context) ([]backup.Info, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	err := m.list(ctx)
	return slices.Clone(m.listed), err
}

func (m *mirrored) list(ctx context.Context) error {
	found, failures := askAll(m.copies, func(b backups) ([]backup.Info, error) { return b.List(ctx) })
	m.listed, m.homes = nil, map[string]backups{}
	for n, infos := range found {
		for _, info := range infos {
			if _, known := m.homes[info.Name]; !known {
				m.listed, m.homes[info.Name] = append(m.listed, info), m.copies[n]
			}
		}
	}
	backup.Sort(m.listed)
	for _, err := range failures {
		if _, newer := errors.AsType[*version.NewerError](err); newer { // an older backup must not pass for the latest
			return err
		}
	}
	return errors.Join(m.settle(failures, len(m.listed)), ctx.Err())
}

// RetentionDays returns 0, because the folders keep a number of backups.
func (*mirrored) RetentionDays(context.Context) (int, error) { return 0, nil }

// locate returns a backup, and a server that has it.
func (m *mirrored) locate(ctx context.Context, name string) (backup.Info, backups, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if _, known := m.homes[name]; !known {
		if err := m.list(ctx); err != nil {
			return backup.Info{}, backups{}, err
		}
	}
	info, found := lists.Find(m.listed, func(i backup.Info) bool { return i.Name == name })
	if !found {
		return info, backups{}, fmt.Errorf("backup %s on the servers: %w", name, fs.ErrNotExist)
	}
	return info, m.homes[name], nil
}

func (m *mirrored) Find(ctx context.Context, name string) (backup.Info, error) {
	info, _, err := m.locate(ctx, name)
	return info, err
}

func (m *mirrored) Open(ctx context.Context, info backup.Info, number int) (io.ReadCloser, error) {
	_, home, err := m.locate(ctx, info.Name)
	if err != nil {
		return nil, err
	}
	return home.Open(ctx, info, number)
}

func (m *mirrored) Entries(ctx context.Context, server string) ([]wal.Entry, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	err := m.index(ctx)
	return wal.Select(slices.Sorted(maps.Keys(m.entries)), server), err
}

// index finds a server for each entry.
func (m *mirrored) index(ctx context.Context) error {
	found, failures := askAll(m.copies, func(b backups) ([]wal.Entry, error) { return b.Entries(ctx, "") })
	m.entries, m.sources = map[string]int{}, m.copies
	for n, entries := range slices.Backward(found) { // the first server wins, so most reads need one login
		for _, e := range entries {
			m.entries[e.Name()] = n
		}
	}
	if slices.Contains(failures, nil) && len(m.entries) == 0 { // a stack need not have an archive
		return ctx.Err()
	}
	return errors.Join(m.settle(failures, len(m.entries)), ctx.Err())
}

// run is a number of consecutive entries on one server.
type run struct {
	home    backups
	entries []wal.Entry
}

func (m *mirrored) split(ctx context.Context, entries []wal.Entry) (runs []run, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	unknown := func(e wal.Entry) bool {
		_, known := m.entries[e.Name()]
		return !known
	}
	if slices.ContainsFunc(entries, unknown) {
		if err := m.index(ctx); err != nil {
			return nil, err
		}
	}
	last := -1
	for _, e := range entries {
		n := m.entries[e.Name()] // the first server reports a missing one
		if n != last {
			runs, last = append(runs, run{home: m.sources[n]}), n
		}
		current := &runs[len(runs)-1]
		current.entries = append(current.entries, e)
	}
	return runs, nil
}

func (m *mirrored) ReadEntries(ctx context.Context, entries []wal.Entry, use func(wal.Entry, []byte) error) error {
	runs, err := m.split(ctx, entries)
	if err != nil {
		return err
	}
	for _, r := range runs {
		if err := r.home.ReadEntries(ctx, r.entries, use); err != nil {
			return err
		}
	}
	return nil
}
