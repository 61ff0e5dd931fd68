package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/backup/wal"
	"devctl/internal/base/backoff"
)

// Scrub is Verify for a running stack. It reads slowly, holds at most one entry in memory, and includes PostgreSQL.
type Scrub struct {
	From   Reader
	Cipher LogCipher
	Rate   int64         // bytes per second
	Pause  time.Duration // before it reads a file again, after a failure of the place
}

const (
	scrubTries = 3
	// scrubChunk is how many bytes it reads between two pauses.
	scrubChunk = 1 << 20
	// stallTimeout ends a read that makes no progress. Replicas first check a whole file.
	stallTimeout = time.Hour
)

// Run reads all that a restore of a backup needs. Its error names the first file that is lost, damaged or unreadable.
func (s Scrub) Run(ctx context.Context, info Info) error { return s.Only(ctx, info, info.Parts()) }

// Only is Run for some parts of a backup.
func (s Scrub) Only(ctx context.Context, info Info, parts []Part) error {
	for _, p := range parts {
		err := eachFile(ctx, s, info, p, func(in Info, number int) error {
			if err := s.retry(ctx, func(ctx context.Context, progress func()) error { return s.file(ctx, in, number, progress) }); err != nil {
				return fmt.Errorf("read %s: %w", describeFile(p, in, number), err)
			}
			return nil
		})
		if err != nil {
			return err
		}
	}

	for _, point := range info.Postgres {
		if !slices.Contains(parts, PostgresPart.Named(point.Server)) {
			continue
		}
		if err := s.archive(ctx, point); err != nil {
			return fmt.Errorf("read the %s: %w", PostgresPart.Named(point.Server), err)
		}
	}
	return nil
}

func (s Scrub) file(ctx context.Context, info Info, number int, progress func()) error {
	return readChecked(ctx, s.From, info, number, func(file io.Reader) error {
		for {
			size, err := io.CopyN(io.Discard, file, scrubChunk)
			if errors.Is(err, io.EOF) {
				return nil
			}
			if err != nil {
				return err
			}
			progress()
			if err := s.pace(ctx, size); err != nil {
				return err
			}
		}
	})
}

func (s Scrub) archive(ctx context.Context, point wal.Point) error {
	var plan wal.Plan
	err := s.retry(ctx, func(ctx context.Context, _ func()) (err error) {
		plan, err = PlanRestore(ctx, s.From, point)
		return err
	})
	if err != nil {
		return err
	}

	for _, e := range plan.Entries() {
		err := s.retry(ctx, func(ctx context.Context, _ func()) error {
			return s.From.ReadEntries(ctx, []wal.Entry{e}, func(e wal.Entry, content []byte) error {
				if _, err := s.Cipher.Open(e, content); err != nil {
					return err
				}
				return s.pace(ctx, int64(len(content)))
			})
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// Find reads a description.
func (s Scrub) Find(ctx context.Context, name string) (info Info, err error) {
	err = s.retry(ctx, func(ctx context.Context, _ func()) (err error) {
		info, err = s.From.Find(ctx, name)
		return err
	})
	return info, err
}

// pace waits as long as reading that many bytes should take.
func (s Scrub) pace(ctx context.Context, size int64) error {
	return backoff.Sleep(ctx, time.Duration(size)*time.Second/time.Duration(s.Rate))
}

// retry repeats a read that may have failed because of the network. The read calls progress to show that it does not hang.
func (s Scrub) retry(ctx context.Context, read func(ctx context.Context, progress func()) error) error {
	for try := 1; ; try++ {
		limited, cancel := context.WithCancel(ctx)
		stall := time.AfterFunc(stallTimeout, cancel)
		err := read(limited, func() { stall.Reset(stallTimeout) })
		stall.Stop()
		cancel()

		if err == nil || try == scrubTries || IsLost(err) {
			return err
		}
		if err := backoff.Sleep(ctx, s.Pause); err != nil {
			return err
		}
	}
}

// IsLost reports whether an error proves that a file is gone or damaged. After others, the place may only be out of reach.
func IsLost(err error) bool { return errors.Is(err, ErrDamaged) || errors.Is(err, fs.ErrNotExist) }

// PlanRestore returns the entries that lead to a point, among those that the place has now.
func PlanRestore(ctx context.Context, from LogReader, to wal.Point) (wal.Plan, error) {
	all, err := from.Entries(ctx, to.Server)
	if err != nil {
		return wal.Plan{}, err
	}
	plan, found := wal.PlanFor(all, to)
	if !found {
		return plan, fmt.Errorf("its archive is %w: a file that leads to %s is lost", ErrDamaged, api.ExactTime(to.Time))
	}
	return plan, nil
}
