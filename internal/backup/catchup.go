package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"devctl/internal/backup/wal"
	"devctl/internal/base/lists"
)

// CatchUp copies to a folder what it lacks of the backups and archives on the peers. It only adds. It skips what the
// rule would remove, or else the machines would pass expired backups back and forth.
type CatchUp struct {
	Dir   Dir
	Rule  Rule
	Peers []Remote
	// Room returns an error if the disk cannot spare that many bytes.
	Room func(size int64) error
}

// Run copies once. A peer or a backup that fails does not stop the others.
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
	all := own
	known, sources := map[string]bool{}, map[string][]Remote{}
	for _, info := range all {
		known[info.Name] = true
	}
	for _, peer := range c.Peers {
		found, err := peer.List(ctx)
		if err != nil {
			failed = errors.Join(failed, fmt.Errorf("list the backups at %s: %w", peer.URL, err))
		}
		for _, info := range lists.Filter(found, func(i Info) bool { return !known[i.Name] }) {
			if sources[info.Name] == nil {
				all = append(all, info)
			}
			sources[info.Name] = append(sources[info.Name], peer)
		}
	}
	Sort(all)
	stays := c.Rule.kept(all, func(i Info) bool { return time.Since(i.Time) < c.Rule.Age })
	kept = lists.Filter(all, func(i Info) bool { return stays[i.Name] })
	for _, info := range kept {
		err := fromAny(sources[info.Name], func(peer Remote) error { return c.copyBackup(ctx, peer, info) })
		failed = cmp.Or(failed, err)
	}
	return kept, failed
}

func (c CatchUp) copyBackup(ctx context.Context, from Remote, info Info) error {
	if err := c.Room(info.Size()); err != nil {
		return err
	}
	if err := copyBackup(ctx, c.Dir, from, info); err != nil {
		return err
	}
	return backdate(c.Dir.info(info.Name), info.Time)
}

// entries copies those that have not expired, oldest first. So a base backup comes after its pieces.
func (c CatchUp) entries(ctx context.Context, kept []Info) (failed error) {
	all, err := c.Dir.Entries(ctx, "")
	if err != nil {
		return err
	}
	known, sources := map[string]bool{}, map[string][]Remote{}
	for _, e := range all {
		known[e.Name()] = true
	}
	for _, peer := range c.Peers {
		found, err := peer.Entries(ctx, "")
		if err != nil {
			failed = errors.Join(failed, fmt.Errorf("list the archives at %s: %w", peer.URL, err))
		}
		for _, e := range lists.Filter(found, func(e wal.Entry) bool { return !known[e.Name()] }) {
			all, sources[e.Name()] = append(all, e), append(sources[e.Name()], peer)
		}
	}
	all = distinct(all)
	for _, e := range wal.Expired(all, pointsOf(kept), c.Rule.logHorizon()) {
		delete(sources, e.Name())
	}
	slices.SortFunc(all, func(a, b wal.Entry) int { return cmp.Or(a.Time.Compare(b.Time), cmp.Compare(a.Number, b.Number)) })
	for _, e := range all {
		if err := fromAny(sources[e.Name()], func(peer Remote) error { return c.copyEntry(ctx, peer, e) }); err != nil {
			return errors.Join(failed, err)
		}
	}
	return failed
}

func (c CatchUp) copyEntry(ctx context.Context, from Remote, e wal.Entry) error {
	return from.ReadEntries(ctx, []wal.Entry{e}, func(e wal.Entry, content []byte) error {
		if err := c.Room(int64(len(content))); err != nil {
			return err
		}
		if err := c.Dir.AddEntry(ctx, e, content); err != nil {
			return err
		}
		return backdate(c.Dir.entry(LogIndexDir, e), e.Time)
	})
}

// fromAny tries one source after the other. Without sources, there is nothing to copy.
func fromAny(sources []Remote, fetch func(Remote) error) (err error) {
	for _, peer := range sources {
		if err = fetch(peer); err == nil {
			break
		}
	}
	return err
}

// backdate lets a copy expire with its original.
func backdate(file string, to time.Time) error {
	if to.After(time.Now()) {
		return nil
	}
	return os.Chtimes(file, to, to)
}
