package nodecmd

import (
	"bytes"
	"io"
	"strings"
	"sync"
	"time"
	"unicode"
)

// prefixWriter writes whole lines with a prefix, so that lines from several nodes do not mix.
type prefixWriter struct {
	mu      *sync.Mutex
	w       io.Writer
	printed *bool
	prefix  string
	since   time.Time // lines are dropped until one is at least this new
	host    string    // if set, only the proxy's requests for it are written
	rest    []byte    // the incomplete line
}

func (p *prefixWriter) Write(data []byte) (int, error) {
	p.rest = append(p.rest, data...)
	end := bytes.LastIndexByte(p.rest, '\n')
	if end < 0 {
		return len(data), nil
	}
	lines := p.rest[:end+1]
	defer func() { p.rest = append([]byte(nil), p.rest[end+1:]...) }()
	p.mu.Lock()
	defer p.mu.Unlock()
	for line := range bytes.Lines(lines) {
		if !p.since.IsZero() && timeOfLine(line).Before(p.since) {
			continue
		}
		if p.host != "" {
			if line = requestFor(p.host, line); line == nil {
				continue
			}
		}
		*p.printed, p.since = true, time.Time{}
		if _, err := p.w.Write(append([]byte(p.prefix), bytes.Map(harmless, line)...)); err != nil {
			return 0, err
		}
	}
	return len(data), nil
}

// timeOfLine returns the time with which a line of a journal starts, or the zero time if it continues a message.
func timeOfLine(line []byte) time.Time {
	word, _, _ := strings.Cut(string(line), " ")
	for _, layout := range []string{"2006-01-02T15:04:05-0700", time.RFC3339} { // it depends on systemd's version
		if at, err := time.Parse(layout, word); err == nil {
			return at
		}
	}
	return time.Time{}
}

// harmless removes the characters with which a node could control the terminal.
func harmless(r rune) rune {
	if unicode.IsControl(r) && r != '\n' && r != '\t' {
		return -1
	}
	return r
}

// flush completes a last line without a line break.
func (p *prefixWriter) flush() {
	if len(p.rest) > 0 {
		_, _ = p.Write([]byte("\n"))
	}
}
