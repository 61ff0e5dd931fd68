// Package progress shows the progress of a long command. On a terminal it redraws a few lines in place, below the
// permanent output. Elsewhere it prints the same information as plain lines with timestamps.
package progress

import (
	"fmt"
	"io"
	"regexp"
	"strings"
	"sync"
	"time"

	"devctl/internal/cli/output"
)

// Level is the severity of a line.
type Level int

// The levels.
const (
	Info Level = iota
	Good
	Warn
	Bad
)

// Row is one item to watch: a resource or a node.
type Row struct {
	Key   string    // identifies the row when it changes
	Cells []string  // the row on a terminal
	Line  string    // the same for a plain log; printed after each change
	Level Level     // of Line
	Since time.Time // start of its current work, or zero
	// Essential rows are also printed after HideDetails.
	Essential bool
}

// Options describe the output of a Display.
type Options struct {
	Live  bool                        // the writer is a terminal that supports redrawing
	Size  func() (width, height int)  // of that terminal, or zeros
	Style output.Style                // colours
	Quiet bool                        // only warnings and errors
	Now   func() time.Time            // clock
	Every func(time.Duration) Stopper // starts a ticker; nil means a real one
}

// Stopper is a ticker with a stop function.
type Stopper struct {
	C    <-chan time.Time
	Stop func()
}

const (
	frameTime   = 125 * time.Millisecond
	plainTime   = time.Second
	firstNotice = 3 * time.Second  // plain logs mention a wait after this time
	nextNotice  = 15 * time.Second // and repeat it at this interval
)

// Display shows progress. It is safe for concurrent use.
type Display struct {
	opts Options
	stop func()

	mu      sync.Mutex
	w       io.Writer
	title   string // of the running step, "" between steps
	started time.Time
	header  []string
	rows    []Row
	lines   map[string]string // last printed line by row key
	wait    string
	waiting time.Time // start of the wait
	noticed time.Time // when the wait was last printed
	frame   int
	drawn   []int // widths of the lines of the last frame
	brief   bool  // see HideDetails
	closed  bool
}

// New returns a display that draws on w until it is closed.
func New(w io.Writer, o Options) *Display {
	d := &Display{opts: o, w: w, lines: map[string]string{}}
	every := o.Every
	if every == nil {
		every = realTicker
	}
	interval := plainTime
	if o.Live {
		interval = frameTime
	}
	ticks, done, ended := every(interval), make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		for {
			select {
			case <-done:
				return
			case <-ticks.C:
				d.tick()
			}
		}
	}()
	d.stop = sync.OnceFunc(func() {
		ticks.Stop()
		close(done)
		<-ended
	})
	return d
}

func realTicker(interval time.Duration) Stopper {
	t := time.NewTicker(interval)
	return Stopper{C: t.C, Stop: t.Stop}
}

// Close removes the redrawn lines and keeps the permanent output. It may be called twice.
func (d *Display) Close() {
	d.stop()
	d.mu.Lock()
	defer d.mu.Unlock()
	d.title = ""
	d.update("")
	d.closed = true
}

// Start starts a step, for example "Creating stack local".
func (d *Display) Start(title string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	now := d.opts.Now()
	d.title, d.started = title, now
	d.header, d.rows, d.wait = nil, nil, ""
	clear(d.lines)
	d.update(d.line(Info, d.opts.Style.Bold(title)))
}

// Done finishes the step and prints the result and its duration.
func (d *Display) Done(text string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	took := Elapsed(d.opts.Now().Sub(d.started))
	d.title, d.header, d.rows, d.wait = "", nil, nil, ""
	d.update(d.line(Good, text+" in "+took))
}

// Skip finishes the step without output, because there was nothing to do.
func (d *Display) Skip() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.title, d.header, d.rows, d.wait = "", nil, nil, ""
	d.update("")
}

// Print writes a permanent line. A closed display writes nothing and returns false.
func (d *Display) Print(level Level, text string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.update(d.line(level, text))
	return !d.closed
}

// HideDetails leaves out the lines of Detail and Rows, except for warnings and errors.
func (d *Display) HideDetails() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.brief = true
}

// ShowsDetails reports whether HideDetails was not called.
func (d *Display) ShowsDetails() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return !d.brief
}

func (d *Display) hides(level Level) bool { return d.brief && level < Warn }

// Detail is Print for an event within a step.
func (d *Display) Detail(level Level, text string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.hides(level) {
		d.update(d.line(level, text))
	}
}

// Wait shows what the step waits for. "" means nothing.
func (d *Display) Wait(what string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if what == d.wait {
		return
	}
	if counter.ReplaceAllString(what, "") != counter.ReplaceAllString(d.wait, "") {
		d.waiting, d.noticed = d.opts.Now(), time.Time{}
	}
	d.wait = what
	d.update("")
}

// counter matches a number that is not part of a name. A wait goes on when it changes, or a plain log would never show it.
var counter = regexp.MustCompile(`(^| )\d+`)

// Rows shows the watched items. A terminal shows all rows, a plain log only the changed ones.
func (d *Display) Rows(header []string, rows []Row) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.header, d.rows = header, rows
	var changed strings.Builder
	for _, row := range rows {
		hidden := d.hides(row.Level) && !row.Essential
		if d.opts.Live || hidden || row.Line == "" || d.lines[row.Key] == row.Line {
			continue
		}
		d.lines[row.Key] = row.Line
		changed.WriteString(d.line(row.Level, row.Line))
	}
	d.update(changed.String())
}

func (d *Display) tick() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.frame++
	d.update(d.notice())
}

// notice returns a line for a plain log that names the reason of a long wait, or "".
func (d *Display) notice() string {
	if d.opts.Live || d.wait == "" || d.closed {
		return ""
	}
	now := d.opts.Now()
	if now.Sub(d.waiting) < firstNotice || (!d.noticed.IsZero() && now.Sub(d.noticed) < nextNotice) {
		return ""
	}
	d.noticed = now
	return d.line(Info, fmt.Sprintf("still waiting for %s (%s)", d.wait, Elapsed(now.Sub(d.waiting))))
}

// line formats a permanent line, including the line break. It indents further lines of the text.
func (d *Display) line(level Level, text string) string {
	if d.opts.Quiet && level < Warn {
		return ""
	}
	mark, indent := d.mark(level), "  "
	if !d.opts.Live {
		mark = d.opts.Now().Format("15:04:05") + " " + mark
		indent = strings.Repeat(" ", len("15:04:05 "))
	}
	return mark + strings.ReplaceAll(strings.TrimRight(text, "\n"), "\n", "\n"+indent) + "\n"
}

func (d *Display) mark(level Level) string {
	if !d.opts.Live {
		return [...]string{Info: "", Good: "", Warn: "warning: ", Bad: "error: "}[level]
	}
	s := d.opts.Style
	return [...]string{Info: "", Good: s.Good("✓ "), Warn: s.Warn("! "), Bad: s.Bad("✗ ")}[level]
}

// update prints permanent lines. On a terminal it also redraws the lines below. It uses one write, so nothing flickers.
func (d *Display) update(stay string) {
	if d.closed {
		return
	}
	if !d.opts.Live || d.opts.Quiet {
		if stay != "" {
			_, _ = io.WriteString(d.w, stay) // if stderr is closed, the error cannot be reported
		}
		return
	}
	width, height := d.size()
	var b strings.Builder
	b.WriteString(d.erase(width))
	b.WriteString(stay)
	lines := d.live(width, height)
	d.drawn = d.drawn[:0]
	for _, line := range lines {
		b.WriteString(line + "\n")
		d.drawn = append(d.drawn, output.Width(line))
	}
	if b.Len() > 0 {
		_, _ = io.WriteString(d.w, b.String())
	}
}

// erase moves to the start of the last frame and clears everything below. If the terminal became narrower, the lines of
// that frame have wrapped and take more rows.
func (d *Display) erase(width int) string {
	if len(d.drawn) == 0 {
		return ""
	}
	rows := 0
	for _, w := range d.drawn {
		rows += max(1, (w+width-1)/width)
	}
	return fmt.Sprintf("\x1b[%dA\r\x1b[J", rows)
}

func (d *Display) size() (width, height int) {
	if d.opts.Size != nil {
		width, height = d.opts.Size()
	}
	if width <= 0 {
		width = 80
	}
	if height <= 0 {
		height = 24
	}
	return width, height
}

// live returns what a terminal shows below the permanent lines: the rows, then the current step.
func (d *Display) live(width, height int) []string {
	if d.title == "" {
		return nil
	}

	now := d.opts.Now()
	var lines []string
	if len(d.rows) > 0 {
		grid := output.NewGrid(d.header...)
		for _, row := range d.rows {
			cells := append([]string(nil), row.Cells...)
			if !row.Since.IsZero() {
				cells = append(cells, d.opts.Style.Faint(Elapsed(now.Sub(row.Since))))
			}
			grid.Row(cells...)
		}
		for _, line := range grid.Lines() {
			lines = append(lines, "  "+line)
		}
	}
	if room := max(height-3, 1); len(lines) > room {
		hidden := len(lines) - room + 1
		lines = append(lines[:room-1], fmt.Sprintf("  … and %d more", hidden))
	}

	spinner := []rune("⠋⠙⠹⠸⠼⠴⠦⠧⠇⠏")
	footer := string(spinner[d.frame%len(spinner)]) + " " + d.title
	if d.wait != "" {
		footer += ": waiting for " + d.wait
	}
	lines = append(lines, footer+" "+d.opts.Style.Faint(Elapsed(now.Sub(d.started))))

	for i, line := range lines {
		lines[i] = output.Cut(line, width-1) // some terminals wrap a full line
	}
	return lines
}

// Elapsed formats a duration: 0.4s, 12s, 3m05s.
func Elapsed(d time.Duration) string {
	switch {
	case d < 10*time.Second:
		return fmt.Sprintf("%.1fs", d.Seconds())
	case d < time.Minute:
		return fmt.Sprintf("%ds", int(d.Seconds()))
	default:
		return fmt.Sprintf("%dm%02ds", int(d.Minutes()), int(d.Seconds())%60)
	}
}
