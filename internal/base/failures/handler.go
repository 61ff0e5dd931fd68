// Package failures finds the loops that keep failing, in what their programs log. A failure is a warning or an error
// with a non-nil attribute "error". A loop logs each one under a fixed message, and needs to do nothing else.
package failures

import (
	"context"
	"fmt"
	"hash/maphash"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"devctl/internal/base/redact"
)

// These attributes keep a failure from counting as that of a loop. They do not appear in the log.
var (
	// OfRequest is for work that a client has asked for. The client gets the error, and could repeat it at will.
	OfRequest = slog.Any("", exempt{})
	// HasCondition is for a failure that the status shows in its own words.
	HasCondition = OfRequest
)

type exempt struct{}

// LogValue returns an empty group, which handlers leave out.
func (exempt) LogValue() slog.Value { return slog.GroupValue() }

const (
	// repeatPause is the time until the same line is logged again.
	repeatPause = 10 * time.Second
	// maxLines is how many lines a handler remembers for that.
	maxLines = 256
	// MaxText is the length of the longest Failure.Text, in bytes.
	MaxText = 400
)

// Failure is one failed attempt.
type Failure struct {
	Message string `json:"message"` // of the log line; it identifies the loop
	Text    string `json:"text"`    // the message with its attributes and its error, on one line
}

// NewHandler returns a handler that passes records on to next, and failures also to report. It drops a failure whose
// line it has passed on in the last ten seconds, so a loop can retry fast without flooding the log.
func NewHandler(next slog.Handler, report func(Failure)) slog.Handler {
	return handler{next: next, report: report, lines: &recentLines{seed: maphash.MakeSeed(), logged: map[uint64]time.Time{}}}
}

type handler struct {
	next   slog.Handler
	report func(Failure)
	lines  *recentLines
	attrs  []slog.Attr
}

func (h handler) Enabled(ctx context.Context, level slog.Level) bool {
	return h.next.Enabled(ctx, level)
}

func (h handler) WithAttrs(attrs []slog.Attr) slog.Handler {
	h.next = h.next.WithAttrs(attrs)
	h.attrs = slices.Concat(h.attrs, attrs)
	return h
}

func (h handler) WithGroup(name string) slog.Handler {
	h.next = h.next.WithGroup(name)
	return h
}

func (h handler) Handle(ctx context.Context, r slog.Record) error {
	if r.Level < slog.LevelWarn {
		return h.next.Handle(ctx, r)
	}

	attrs := slices.AppendSeq(slices.Clone(h.attrs), r.Attrs)
	line, failed := describe(r.Message, attrs)
	if failed && h.lines.repeats(line, time.Now()) {
		return nil
	}
	if failed && !slices.ContainsFunc(attrs, isExempt) {
		h.report(Failure{Message: r.Message, Text: Shorten(redact.URLs(line))})
	}
	return h.next.Handle(ctx, r)
}

func isExempt(a slog.Attr) bool {
	_, is := a.Value.Any().(exempt)
	return is
}

// describe returns a record as a sentence, and whether it has an error.
func describe(message string, attrs []slog.Attr) (line string, failed bool) {
	var cause any
	var details []string
	for _, a := range attrs {
		switch {
		case a.Key == "error":
			cause = a.Value.Any()
		case !isExempt(a):
			details = append(details, a.Key+" "+a.Value.String())
		}
	}

	if len(details) > 0 {
		message += " (" + strings.Join(details, ", ") + ")"
	}
	return fmt.Sprintf("%s: %v", message, cause), cause != nil
}

// Shorten returns a text on one line of up to MaxText bytes. It keeps both ends, because an error ends with its cause.
func Shorten(text string) string {
	text = strings.Join(strings.Fields(text), " ")
	if len(text) <= MaxText {
		return text
	}

	const gap = " … "
	const half = (MaxText - len(gap)) / 2
	return strings.ToValidUTF8(text[:half]+gap+text[len(text)-half:], "")
}

// recentLines has the times of the latest failures, by the hashes of their lines.
type recentLines struct {
	seed maphash.Seed

	mu     sync.Mutex
	logged map[uint64]time.Time
}

// repeats reports whether a line was just logged. If not, it counts as logged now.
func (l *recentLines) repeats(line string, now time.Time) bool {
	key := maphash.String(l.seed, line)
	l.mu.Lock()
	defer l.mu.Unlock()
	if now.Sub(l.logged[key]) < repeatPause {
		return true
	}

	if len(l.logged) >= maxLines {
		clear(l.logged)
	}
	l.logged[key] = now
	return false
}
