package sender

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"devctl/api"
	"devctl/internal/base/journald"
)

const (
	// A batch is full with this many lines or bytes. All known receivers accept that.
	maxLines = 1000
	maxBytes = 512 << 10
	// linger is how long a line waits for others to share its request.
	linger = 250 * time.Millisecond
	// partTimeout is how long the start of a long line waits for its next part.
	partTimeout = 3 * time.Second
)

// Why lines are missing in the journal.
const (
	overtaken   = "the journal deleted them before they were sent"
	rateLimited = "journald dropped them, because a service exceeded its rate limit"
)

// batch is what the sender delivers before it saves its position again.
type batch struct {
	lines      []journald.Entry
	bytes      int
	gaps       []api.LogGap
	start, end Position // a restart continues at one of them
}

func (b batch) full() bool { return len(b.lines) >= maxLines || b.bytes >= maxBytes }

// collector turns entries into batches of whole lines, and finds the gaps between them.
type collector struct {
	journal Journal
	joiner  journald.Joiner
	last    Position // of the last entry
	boot    string   // of the last entry
	highest int64    // number of an entry in this boot
	next    batch
}

func newCollector(journal Journal, from Position) *collector {
	c := &collector{journal: journal, last: from}
	c.boot, c.highest = from.sequence()
	if !from.Done {
		c.highest--
	}

	return c
}

// run fills the next batch while the previous one is sent, until ctx ends. It reads nothing while both wait, so the
// journal is the only queue.
func (c *collector) run(ctx context.Context, entries <-chan journald.Entry, batches chan<- batch) error {
	var lingered, partsEnded <-chan time.Time
	due := false
	for {
		input := entries
		if c.next.full() {
			input = nil
		}
		var output chan<- batch
		if due || c.next.full() {
			output = batches
		}

		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-lingered:
			due = true
			continue
		case output <- c.next:
			c.next = batch{}
			lingered = nil
			due = false
			continue
		case <-partsEnded:
			if input == nil || len(entries) > 0 { // the next part may be among them
				break
			}
			c.append(c.joiner.Expire(c.last.Time.UnixMicro()))
		case entry := <-input:
			if err := c.add(ctx, entry); err != nil {
				return err
			}
		}

		if lingered == nil {
			lingered = time.After(linger)
		}
		partsEnded = nil
		if len(c.joiner.Rest()) > 0 {
			partsEnded = time.After(partTimeout)
		}
	}
}

// add takes the next entry of the journal.
func (c *collector) add(ctx context.Context, e journald.Entry) error {
	if err := c.findGap(ctx, before(e)); err != nil {
		return err
	}
	c.last = after(e)

	if dropped, err := strconv.ParseInt(string(e.Dropped), 10, 64); err == nil && e.Transport == "driver" {
		c.next.gaps = append(c.next.gaps, api.LogGap{Lines: dropped, From: c.last.Time, Until: c.last.Time, Reason: rateLimited})
	}

	expired := c.joiner.Expire(e.Time - partTimeout.Microseconds())
	c.append(append(expired, c.joiner.Add(e)...))

	return nil
}

// append adds whole lines to the next batch. Its end stays before unfinished lines, so a restart reads all their parts.
func (c *collector) append(lines []journald.Entry) {
	c.next.end = c.last
	for _, unfinished := range c.joiner.Rest() {
		c.next.end = earlier(c.next.end, before(unfinished))
	}

	if c.next.start.Cursor == "" {
		c.next.start = c.next.end
	}
	for _, line := range lines {
		if len(c.next.lines) == 0 {
			c.next.start = earlier(c.next.start, before(line))
		}
		c.next.lines = append(c.next.lines, line)
		c.next.bytes += len(line.Message)
	}
}

// earlier returns the first of two places in the same boot.
func earlier(a, b Position) Position {
	_, numberA := a.sequence()
	_, numberB := b.sequence()
	if numberA < numberB {
		return a
	}

	return b
}

// findGap notes the entries that journald has deleted between the last one and the next.
func (c *collector) findGap(ctx context.Context, next Position) error {
	boot, number := next.sequence()
	sameBoot := boot == c.boot
	skipped := number - c.highest - 1
	if !sameBoot || number > c.highest {
		c.boot = boot
		c.highest = number
	}
	if c.last.Cursor == "" || sameBoot && skipped <= 0 {
		return nil
	}

	// Numbers also jump at a reboot, and when a file is full. Nothing is missing while the journal has the last entry.
	oldest, err := c.journal.oldest(ctx)
	if err != nil {
		return fmt.Errorf("look for deleted entries: %w", err)
	}
	if !oldest.Time.After(c.last.Time) {
		return nil
	}

	gap := api.LogGap{From: c.last.Time, Until: next.Time, Reason: overtaken}
	if sameBoot {
		gap.Lines = skipped
	}
	c.next.gaps = append(c.next.gaps, gap)

	return nil
}
