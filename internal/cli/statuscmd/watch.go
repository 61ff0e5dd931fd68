package statuscmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"devctl/internal/cli/output"
	"devctl/internal/cli/session"
	"devctl/internal/cli/view"
)

const watchEvery = 2 * time.Second

// watchStatus shows the status until ctx ends, which is not an error.
func watchStatus(ctx context.Context, sess *session.Session, c session.Cluster, opts statusOptions) error {
	w := statusWatch{sess: sess, format: opts.format, verbose: opts.verbose}
	for {
		st, err := askVerdict(ctx, sess, c)
		if ctx.Err() != nil {
			return nil
		}
		if err := w.show(st, err); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return nil
		case <-sess.After(watchEvery):
		}
	}
}

// statusWatch shows a series of statuses.
type statusWatch struct {
	sess     *session.Session
	format   output.Format
	verbose  bool
	seen     bool
	last     view.Status
	answered time.Time // when last came
	silent   bool      // the last request failed
}

func (w *statusWatch) show(st view.Status, failed error) error {
	switch {
	case w.sess.Streams.OutTerminal && w.format == output.Table:
		return w.redraw(st, failed)
	case failed != nil:
		if w.silent {
			return nil
		}
		w.silent = true
		_, err := fmt.Fprintf(w.sess.Streams.Err, "%s %s\n", w.sess.Now().Format(time.TimeOnly), failed)
		return errors.Join(err, writeOutage(w.sess, w.format, failed))
	}
	lines := statusChanges(w.last.Status, st.Status, w.verbose || w.format != output.Table)
	again := w.silent
	w.silent = false
	first := !w.seen
	w.seen, w.last = true, st
	switch {
	case !first && !again && len(lines) == 0:
		return nil
	case first, w.format != output.Table:
		return w.sess.Write(w.format, st, statusLines(st, w.verbose, w.sess.Now(), w.sess.OutStyle())...)
	}
	if again {
		lines = append([]string{"the controllers answer again"}, lines...)
	}
	for _, line := range lines {
		if _, err := fmt.Fprintf(w.sess.Streams.Out, "%s %s\n", w.sess.Now().Format(time.TimeOnly), line); err != nil {
			return err
		}
	}
	return nil
}

func (w *statusWatch) redraw(st view.Status, failed error) error {
	if failed == nil {
		w.last, w.seen, w.answered = st, true, w.sess.Now()
	}
	if !w.seen {
		return redraw(w.sess, nil, failed)
	}
	lines := statusLines(w.last, w.verbose, w.sess.Now(), w.sess.OutStyle())
	if failed != nil {
		lines[0] += asOf(w.answered, w.sess.Now())
	}
	return redraw(w.sess, lines, failed)
}

// redraw draws the last answer over the last frame, and the error if a later request has failed. It only clears the rest of each line
// and what is below, so the terminal does not flicker.
func redraw(sess *session.Session, answer []string, failed error) error {
	style := sess.OutStyle()
	var lines []string
	if failed != nil {
		lines = append(lines, style.Bad("no answer: ")+strings.ReplaceAll(failed.Error(), "\n", " "))
		if len(answer) > 0 {
			lines = append(lines, "", style.Faint("The last answer:"))
		}
	}
	lines = append(lines, answer...)
	lines = append(lines, "", style.Faint(sess.Now().Format(time.TimeOnly)+", every 2s, Ctrl-C stops"))
	width, height := 80, 24
	if sess.Streams.Size != nil {
		if cols, rows := sess.Streams.Size(); cols > 0 && rows > 0 {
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
	_, err := io.WriteString(sess.Streams.Out, b.String())
	return err
}
