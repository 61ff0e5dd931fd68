package postgresbackups

import (
	"context"
	"io"
	"sync"
	"time"

	"devctl/internal/backup/wal"
	"devctl/internal/base/wake"
	"devctl/internal/postgres/pgbackrest"
)

// tailEvery is how long a commit waits for the archive, unless its segment ends earlier.
const tailEvery = time.Minute

// tailState is what a node remembers about the log of one copy.
type tailState struct {
	wake wake.Signal // at each mark

	mu      sync.Mutex
	marked  time.Time
	settled time.Time       // no commit before it waits for a tail
	stored  pgbackrest.File // the last tail that the backups got from this copy
}

func (t task) tailState() *tailState {
	state, _ := t.tails.LoadOrStore(t.name, &tailState{wake: wake.New()})
	return state.(*tailState)
}

// mark makes a tail due, unless the archive has reached this time.
func (s *tailState) mark(at time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if at.After(s.marked) {
		s.marked = at
	}
	s.wake.Send()
}

// settle notes that a tail needs no further attempt. stored says whether the backups have it.
func (s *tailState) settle(tail pgbackrest.File, stored bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.settled = tail.Time
	if s.marked.After(time.Now()) { // the clock was set back
		s.marked = time.Time{}
	}
	if stored {
		s.stored = tail
	}
}

// due reports whether an archive that ends with this entry needs a tail.
func (s *tailState) due(newest wal.Entry, now time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	covered := s.settled
	if newest.Time.After(covered) && !newest.Time.After(now) { // another node's clock may be ahead
		covered = newest.Time
	}
	return s.marked.After(covered) || now.Sub(covered).Abs() >= tailEvery
}

// offset returns where the next tail starts. It only continues this copy's own tails: after a forced promotion, another
// copy may have written other bytes to a segment with the same name.
func (s *tailState) offset(newest wal.Entry, tail pgbackrest.File) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	own := s.stored.Archive == tail.Archive && s.stored.Name == tail.Name && s.stored.Time.Equal(newest.Time)
	if own && newest.Kind == wal.Tail {
		return newest.End
	}
	return 0
}

// confirm notes what has happened to the file of the last job.
func (t task) confirm(ctx context.Context) error {
	switch {
	case t.Refused != nil:
		t.tailState().settle(*t.Refused, false)
		return pgbackrest.EndSegment(ctx, t.run)
	case t.Stored == nil:
		return nil
	case t.Stored.IsTail():
		t.tailState().settle(*t.Stored, true)
		return nil
	}
	return t.volume.Outbox(t.Stored.Archive).Confirm(t.Stored.Name)
}

// answerTail answers with what the archive lacks of the current segment, if that is due.
func (t task) answerTail(ctx context.Context, answer reply) error {
	state, box := t.tailState(), t.volume.Outbox(t.Server.Archive)
	if t.Newest == nil || !state.due(*t.Newest, time.Now()) || box.Lags() {
		answer(result{}, nil)
		return nil
	}

	tail, err := box.Tail(ctx, t.run)
	if err != nil {
		return err
	}
	tail.From = state.offset(*t.Newest, tail)

	switch {
	case box.Lags(): // a segment has just ended, and the archive would have a gap without it
		answer(result{}, nil)
	case tail.End <= tail.From:
		state.settle(tail, false)
		answer(result{}, nil)
	default:
		data, err := box.ReadTail(tail)
		if err != nil {
			return err
		}
		answer(result{File: &tail}, func(w io.Writer) error {
			_, err := data.WriteTo(w)
			return err
		})
	}
	return nil
}
