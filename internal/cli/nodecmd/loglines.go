package nodecmd

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"slices"
	"time"
	"unicode"

	"devctl/internal/base/journald"
)

// logLine is a line of a node's journal, as it is printed.
type logLine struct {
	at   time.Time // of its entry, which may have several lines
	text []byte
}

// lineWriter cuts a node's journal into whole lines, so that lines from several nodes do not mix.
type lineWriter struct {
	send   func(logLine) error
	prefix string
	since  time.Time // lines are dropped until one is at least this new
	host   string    // if set, only the proxy's requests for it are sent
	labels *labeller // if set, only the output of services is sent, and without prefix

	rest []byte    // the incomplete line
	last time.Time // of the last entry
}

func (w *lineWriter) Write(data []byte) (int, error) {
	for part := range bytes.Lines(data) {
		w.rest = append(w.rest, part...)
		if !bytes.HasSuffix(part, []byte("\n")) {
			break
		}

		err := w.take(w.rest)
		w.rest = w.rest[:0]
		if err != nil {
			return 0, err
		}
	}
	return len(data), nil
}

// take sends a whole line, if it is wanted.
func (w *lineWriter) take(line []byte) error {
	parsed, startsEntry := journald.Parse(string(line))
	if startsEntry {
		w.last = parsed.Time
	}
	if w.last.Before(w.since) {
		return nil
	}
	w.since = time.Time{}

	prefix := w.prefix
	switch {
	case w.host != "":
		line = requestFor(w.host, line)
	case w.labels != nil && startsEntry:
		prefix, line = w.labels.first(parsed)
	case w.labels != nil:
		prefix, line = w.labels.further(line)
	}
	if line == nil {
		return nil
	}
	return w.send(logLine{at: w.last, text: bytes.Map(harmless, append([]byte(prefix), line...))})
}

// flush completes a last line without a line break.
func (w *lineWriter) flush() {
	if len(w.rest) > 0 {
		_, _ = w.Write([]byte("\n")) // it only fails if the output has ended
	}
}

// harmless removes the characters with which a node could control the terminal.
func harmless(r rune) rune {
	if unicode.IsControl(r) && r != '\n' && r != '\t' {
		return -1
	}
	return r
}

// printByTime merges the lines of several sources until all are closed. It only holds one line of each. Within a second,
// earlier sources come first, so the lines of an entry stay together.
func printByTime(w io.Writer, sources []chan logLine) (printed bool, err error) {
	type head struct {
		line   logLine
		source chan logLine
	}
	var heads []*head
	for _, source := range sources {
		if line, open := <-source; open {
			heads = append(heads, &head{line: line, source: source})
		}
	}
	printed = len(heads) > 0

	out := bufio.NewWriter(w)
	for len(heads) > 0 {
		oldest := slices.MinFunc(heads, func(a, b *head) int { return a.line.at.Compare(b.line.at) })
		_, err := out.Write(oldest.line.text)
		if err == nil && len(oldest.source) == 0 { // the next line may take long, or this is the last one
			err = out.Flush()
		}
		if err != nil {
			return printed, fmt.Errorf("print the log: %w", err)
		}

		var open bool
		if oldest.line, open = <-oldest.source; !open {
			heads = slices.DeleteFunc(heads, func(h *head) bool { return h == oldest })
		}
	}
	return printed, nil
}
