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
	// Routine rows wait for the next notice or the end of the step, and share one line of a plain log.
	Routine bool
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
	frameTime = 125 * time.Millisecond
	plainTime = time.Second

	// A plain log mentions a wait after a silence. That may last half as long as the step has run, within these limits.
	minSilence = 10 * time.Second
	maxSilence = time.Minute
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
	printed time.Time // when the last permanent line was
	frame   int
	drawn   []int // widths of the lines of the last frame
	brief   bool  // see HideDetails
	closed  bool
}

// New returns a display that draws on w until it is closed.
func New(w io.Writer, o Options) *Display {
	d := &Display{opts: o, w: w, lines: map[string]string{}, started: o.Now(), printed: o.Now()}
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
	d.update(d.routine())
	d.closed = true
}

// Start starts a step, for example "Creating stack local".
func (d *Display) Start(title string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	last := d.routine()
	d.title, d.started = title, d.opts.Now()
	d.header, d.rows, d.wait = nil, nil, ""
	clear(d.lines)
	d.update(last + d.line(Info, d.opts.Style.Bold(title)))
}

// Done finishes the step and prints the result and its duration.
func (d *Display) Done(text string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	took := Elapsed(d.opts.Now().Sub(d.started))
	last := d.routine()
	d.title, d.header, d.rows, d.wait = "", nil, nil, ""
	d.update(last + d.line(Good, text+" in "+took))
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

// Now returns the time of the display's clock.
func (d *Display) Now() time.Time { return d.opts.Now() }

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
		d.waiting = d.opts.Now()
	}
	d.wait = what
	d.update("")
}

// counter matches a number that is not part of a name. A wait goes on when it changes, so its time keeps counting.
var counter = regexp.MustCompile(`(^| )\d+`)

// Rows shows the watched items. A terminal shows all rows, a plain log only the changed ones.
func (d *Display) Rows(header []string, rows []Row) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.header, d.rows = header, rows
	var changed strings.Builder
	for _, row := range rows {
		if !row.Routine && d.isNews(row) {
			d.lines[row.Key] = row.Line
			changed.WriteString(d.line(row.Level, row.Line))
		}
	}
	d.update(changed.String())
}

// isNews reports whether a plain log lacks the line of a row.
func (d *Display) isNews(row Row) bool {
	hidden := d.hides(row.Level) && !row.Essential
	return !d.opts.Live && !hidden && row.Line != "" && d.lines[row.Key] != row.Line
}

// routine returns one line with the rows that have changed since they were printed, or "".
func (d *Display) routine() string {
	var news []string
	for _, row := range d.rows {
		if d.isNews(row) {
			d.lines[row.Key] = row.Line
			news = append(news, row.Line)
		}
	}
	if len(news) == 0 {
		return ""
	}
	return d.line(Info, strings.Join(news, "; "))
}

func (d *Display) tick() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.frame++
	d.update(d.notice())
}

// notice returns a line that breaks a long silence of a plain log, or "". It has the progress, or else the reason of the wait.
func (d *Display) notice() string {
	now := d.opts.Now()
	silence := min(max(minSilence, d.printed.Sub(d.started)/2), maxSilence)
	if d.opts.Live || d.closed || now.Sub(d.printed) < silence {
		return ""
	}

	if news := d.routine(); news != "" || d.wait == "" {
		return news
	}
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
	if stay != "" {
		d.printed = d.opts.Now()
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
