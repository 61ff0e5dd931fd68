package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"time"

	"devctl/internal/backup/wal"
	"devctl/internal/base/lists"
)

// CatchUp copies to a folder what it lacks of the backups and archives on the peers. It skips what the rule would
// remove, or else the machines would pass expired backups back and forth.
type CatchUp struct {
	Dir   Dir
	Rule  Rule
	Peers Replicas
	// Cipher finds damaged entries. It is zero if the stack has no key yet.
	Cipher LogCipher
	// Room returns an error if the disk cannot spare that many bytes.
	Room func(size int64) error
}

// Run copies once, and only adds. A peer or a backup that fails does not stop the others.
func (c CatchUp) Run(ctx context.Context) error {
	own, err := c.Dir.List()
	if err != nil {
		return err
	}
	kept, failed := c.backups(ctx, own)
	return errors.Join(failed, c.entries(ctx, kept))
}

// backups copies them, and returns those that the rule keeps.
func (c CatchUp) backups(ctx context.Context, own []Info) (kept []Info, failed error) {
	isLacking := func(i Info) bool { return !slices.ContainsFunc(own, func(o Info) bool { return o.Name == i.Name }) }
	found, failures := c.Peers.list(ctx)
	all := slices.Concat(own, lists.Filter(found, isLacking))
	Sort(all)
	stays := c.Rule.kept(all, func(i Info) bool { return time.Since(i.Time) < c.Rule.Age })
	kept = lists.Filter(all, func(i Info) bool { return stays[i.Name] })
	for _, info := range lists.Filter(kept, isLacking) {
		failed = cmp.Or(failed, c.copyBackup(ctx, info))
	}
	return kept, errors.Join(append(failures, failed)...)
}

func (c CatchUp) copyBackup(ctx context.Context, info Info) error {
	if err := c.Room(info.Size()); err != nil {
		return err
	}
	if err := copyBackup(ctx, c.Dir, c.Peers, info); err != nil {
		return err
	}
	return backdate(c.Dir.info(info.Name), info.Time)
}

// entries copies those that have not expired, oldest first. So a base backup comes after its pieces.
func (c CatchUp) entries(ctx context.Context, kept []Info) error {
	own, err := c.Dir.indexed("")
	if err != nil {
		return err
	}
	found, failures := c.Peers.entries(ctx, "")
	skipped := map[string]bool{}
	for _, e := range own {
		skipped[e.Name()] = true
	}
	isLacking := func(e wal.Entry) bool { return !skipped[e.Name()] }
	all := slices.Concat(own, lists.Filter(found, isLacking))
	for e := range c.Rule.expired(all, kept) {
		skipped[e.Name()] = true
	}
	slices.SortFunc(all, func(a, b wal.Entry) int { return cmp.Or(a.Time.Compare(b.Time), cmp.Compare(a.Number, b.Number)) })
	var lost error
	for _, e := range lists.Filter(all, isLacking) {
		switch err := c.copyEntry(ctx, e); {
		case errors.Is(err, ErrDamaged), errors.Is(err, fs.ErrNotExist): // the next base backup does not need it
			lost = cmp.Or(lost, err)
		case err != nil:
			return errors.Join(append(failures, lost, err)...)
		}
	}
	return errors.Join(append(failures, lost)...)
}

func (c CatchUp) copyEntry(ctx context.Context, e wal.Entry) error {
	return c.fetchEntry(ctx, e, func(content []byte) error {
		if err := c.Dir.AddEntry(ctx, e, content); err != nil {
			return err
		}
		return backdate(c.Dir.entry(LogIndexDir, e), e.Time)
	})
}

// fetchEntry calls store with a peer's intact copy of an entry.
func (c CatchUp) fetchEntry(ctx context.Context, e wal.Entry, store func(content []byte) error) error {
	return c.Peers.ReadEntries(ctx, []wal.Entry{e}, func(e wal.Entry, content []byte) error {
		if err := c.Cipher.check(e, content); err != nil {
			return err
		}
		if err := c.Room(int64(len(content))); err != nil {
			return fmt.Errorf("copy %s: %w", e.Name(), err)
		}
		return store(content)
	})
}

// backdate lets a copy expire with its original.
func backdate(file string, to time.Time) error {
	if to.After(time.Now()) {
		return nil
	}
	return os.Chtimes(file, to, to)
}
