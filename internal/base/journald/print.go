package journald

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
)

// Printer turns the output of journalctl with Options into the lines of a log. Other lines pass as they are.
type Printer struct {
	// Keep chooses the entries to print. nil keeps all.
	Keep func(Entry) bool

	w      io.Writer
	joiner Joiner
	rest   []byte // the start of the next line
}

// NewPrinter returns a Printer that writes to w. Close it to get the last line.
func NewPrinter(w io.Writer) *Printer { return &Printer{w: w} }

// Write prints the lines that data completes.
func (p *Printer) Write(data []byte) (int, error) {
	p.rest = append(p.rest, data...)
	end := bytes.LastIndexByte(p.rest, '\n') + 1
	if end == 0 {
		return len(data), nil
	}
	var out []byte
	for line := range bytes.Lines(p.rest[:end]) {
		var e Entry
		if json.Unmarshal(line, &e) != nil || e.Time == 0 {
			out = append(out, line...)
			continue
		}
		out = p.appendLines(out, p.joiner.Add(e))
	}
	p.rest = bytes.Clone(p.rest[end:])
	return len(data), p.send(out)
}

// Close prints the lines whose end has not come.
func (p *Printer) Close() error {
	out := p.appendLines(nil, p.joiner.Rest())
	if !bytes.HasPrefix(p.rest, []byte("{")) { // the start of an entry is of no use
		out = append(out, p.rest...)
	}
	return p.send(out)
}

func (p *Printer) send(text []byte) (err error) {
	if len(text) > 0 {
		_, err = p.w.Write(text)
	}
	return err
}

func (p *Printer) appendLines(text []byte, entries []Entry) []byte {
	for _, e := range entries {
		if p.Keep == nil || p.Keep(e) {
			text = fmt.Appendln(text, Line(e.Time, e.Text()))
		}
	}
	return text
}
