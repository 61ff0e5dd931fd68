// Package sender reads a node's journal, and delivers each line at least once. The journal is its only queue, so a slow
// receiver delays no service and fills no memory.
package sender

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"golang.org/x/sync/errgroup"

	"devctl/internal/base/journald"
	"devctl/internal/base/jsonfile"
	"devctl/internal/kinds/observability/logshipping/otlp"
)

const (
	// FlushTime is how long a sender that should stop may take for the remaining lines.
	FlushTime = 5 * time.Second
	// A sender is idle after idleTime without a batch of busyLines.
	idleTime  = 15 * time.Second
	busyLines = 100
)

// errFlushed stops the parts of a sender that has nothing left to do.
var errFlushed = errors.New("the sender has stopped")

// Sender ships the journal of one node.
type Sender struct {
	Journal    Journal
	LabelsFile string // contains Labels, and changes while the sender runs
	StateFile  string
	Post       func(ctx context.Context, body []byte) otlp.Receipt
	Log        *slog.Logger
	// Busy is called before a large batch. Idle is called from time to time while batches are small.
	Idle, Busy func()

	labels  Labels
	state   State
	encoder otlp.Encoder
	unsaved bool // the last attempt to save the state has failed
}

// Run sends lines until stop ends. It then sends those that the journal has by now, unless an attempt fails.
func (s *Sender) Run(stop context.Context) error {
	if err := jsonfile.Read(s.LabelsFile, &s.labels); err != nil {
		return fmt.Errorf("read the labels: %w", err)
	}

	var err error
	if s.state, err = ReadState(s.StateFile); err != nil {
		s.Log.Warn("starting without a position", "error", err)
	}

	work, cancel := context.WithCancelCause(context.WithoutCancel(stop))
	defer cancel(nil)
	defer context.AfterFunc(stop, func() {
		time.AfterFunc(FlushTime, func() { cancel(errFlushed) })
	})()

	from := s.state.Position
	entries := make(chan journald.Entry, 64)
	batches := make(chan batch)
	group, ctx := errgroup.WithContext(work)
	group.Go(func() error { return s.Journal.follow(ctx, from, entries) })
	group.Go(func() error { return newCollector(s.Journal, from).run(ctx, entries, batches) })
	group.Go(func() error { return s.send(ctx, stop, batches) })

	if err := group.Wait(); stop.Err() == nil {
		return err
	}

	return nil
}

// send delivers one batch after the other. It always returns an error, which stops the other parts.
func (s *Sender) send(ctx, stop context.Context, batches <-chan batch) error {
	idle := time.NewTicker(idleTime)
	defer idle.Stop()

	stopping := stop.Done()
	var last Position // of the journal when stop ended
	for stopping != nil || !s.state.Position.Reached(last) {
		var err error
		select {
		case <-ctx.Done():
			err = context.Cause(ctx)
		case <-stopping:
			stopping = nil
			last, err = s.Journal.Newest(ctx)
		case <-idle.C:
			s.rest()
		case b := <-batches:
			if len(b.lines) >= busyLines {
				s.Busy()
				idle.Reset(idleTime)
			}
			err = s.sendBatch(ctx, stop, b)
		}
		if err != nil {
			return err
		}
	}

	return errFlushed
}

// sendBatch delivers a batch, and only then saves the position after it.
func (s *Sender) sendBatch(ctx, stop context.Context, b batch) error {
	if s.state.Position.Cursor == "" {
		s.state.Position = b.start
	}

	// The file may be incomplete while the agent writes it. Decoding keeps the services of deleted environments, whose
	// lines may still wait.
	_ = jsonfile.Read(s.LabelsFile, &s.labels)
	if err := s.deliver(ctx, stop, s.labels.records(b.lines), false); err != nil {
		return err
	}

	for _, gap := range b.gaps {
		s.Log.Warn("log lines are missing", "lines", gap.Lines, "from", gap.From, "until", gap.Until, "reason", gap.Reason)
		s.state.addGap(gap, time.Now())
	}
	s.state.Position = b.end
	s.state.Waiting = time.Time{}
	if b.full() {
		s.state.Waiting = b.end.Time
	}
	s.save()

	return nil
}

// rest frees memory. It also ends a backlog whose last batch was exactly full.
func (s *Sender) rest() {
	if !s.state.Waiting.IsZero() {
		s.state.Waiting = time.Time{}
		s.save()
	}

	s.Idle()
}

// save only warns, because the logs of a node with a full disk are the most wanted.
func (s *Sender) save() {
	err := jsonfile.Write(s.StateFile, s.state)
	if err != nil && !s.unsaved {
		s.Log.Warn("cannot save the position, so a restart repeats lines", "error", err)
	}
	s.unsaved = err != nil
}
