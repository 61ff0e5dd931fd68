package statuscmd

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/cli/output"
	"devctl/internal/cli/session"
)

const watchEvery = 2 * time.Second

// watchStatus shows the status until ctx ends, which is not an error.
func watchStatus(ctx context.Context, d *session.Session, c session.Cluster, opts statusOptions) error {
	w := statusWatch{d: d, format: opts.format}
	for {
		st, err := session.AskStatus(ctx, d, c)
		if ctx.Err() != nil {
			return nil
		}
		if err := w.show(st, err); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return nil
		case <-d.After(watchEvery):
		}
	}
}

// statusWatch shows a series of statuses.
type statusWatch struct {
	d      *session.Session
	format output.Format
	seen   bool
	last   api.Status
	silent bool // the last request failed
}

func (w *statusWatch) show(st api.Status, failed error) error {
	redraw := w.d.Streams.OutTerminal && w.format == output.Table
	switch {
	case redraw:
		return w.redraw(st, failed)
	case failed != nil:
		if w.silent {
			return nil
		}
		w.silent = true
		_, err := fmt.Fprintf(w.d.Streams.Err, "%s %s\n", w.d.Now().Format(time.TimeOnly), failed)
		return err
	}
	lines := statusChanges(w.last, st)
	again := w.silent
	w.silent = false
	first := !w.seen
	w.seen, w.last = true, st
	switch {
	case !first && !again && len(lines) == 0:
		return nil
	case w.format != output.Table:
		return output.Write(w.d.Streams.Out, w.format, st, nil)
	case first:
		return writeStatus(w.d.Streams.Out, w.d, w.format, st)
	}
	if again {
		lines = append([]string{"the controllers answer again"}, lines...)
	}
	for _, line := range lines {
		if _, err := fmt.Fprintf(w.d.Streams.Out, "%s %s\n", w.d.Now().Format(time.TimeOnly), line); err != nil {
			return err
		}
	}
	return nil
}

// redraw draws a frame over the last one. It only clears the rest of each line and what is below, so the terminal does
// not flicker.
func (w *statusWatch) redraw(st api.Status, failed error) error {
	style := w.d.OutStyle()
	var lines []string
	switch {
	case failed == nil:
		w.last, w.seen = st, true
		lines = statusLines(st, w.d.Now(), style)
	default:
		lines = append(lines, style.Bad("no answer: ")+strings.ReplaceAll(failed.Error(), "\n", " "))
		if w.seen {
			lines = append(append(lines, "", style.Faint("The last answer:")), statusLines(w.last, w.d.Now(), style)...)
		}
	}
	lines = append(lines, "", style.Faint(w.d.Now().Format(time.TimeOnly)+", every 2s, Ctrl-C stops"))
	width, height := 80, 24
	if w.d.Streams.Size != nil {
		if cols, rows := w.d.Streams.Size(); cols > 0 && rows > 0 {
			width, height = cols, rows
		}
	}
	lines = strings.Split(strings.Join(lines, "\n"), "\n")
	if len(lines) > height-1 {
		lines = append(lines[:max(height-2, 1)], style.Faint("…"))
	}
	var b strings.Builder
	b.WriteString("\x1b[H")
	for _, line := range lines {
		b.WriteString(output.Cut(line, width-1) + "\x1b[K\n")
	}
	b.WriteString("\x1b[J")
	_, err := io.WriteString(w.d.Streams.Out, b.String())
	return err
}
