package output

import (
	"fmt"
	"io"
	"strings"

	"github.com/charmbracelet/x/ansi"
)

// Grid is a text table with left-aligned columns, two spaces apart and without lines. Cells may contain colour codes,
// which do not count as width.
type Grid struct {
	header []string
	rows   [][]string
}

// NewGrid returns a table. Without headers it prints no header line.
func NewGrid(header ...string) *Grid { return &Grid{header: header} }

// Row adds a row. An empty cell becomes "-", so that columns are easy to tell apart, also for programs.
func (g *Grid) Row(cells ...string) {
	for i, cell := range cells {
		if cell == "" {
			cells[i] = "-"
		}
	}
	g.rows = append(g.rows, cells)
}

// Optional adds a row with a label and its values, unless these are empty.
func (g *Grid) Optional(label string, values ...string) {
	if text := strings.Join(values, ", "); text != "" {
		g.Row(label, text)
	}
}

// Lines returns the lines of the table without line breaks.
func (g *Grid) Lines() []string {
	all := g.rows
	if len(g.header) > 0 {
		all = append([][]string{g.header}, g.rows...)
	}
	var widths []int
	for _, row := range all {
		for i, cell := range row {
			if i == len(widths) {
				widths = append(widths, 0)
			}
			widths[i] = max(widths[i], Width(cell))
		}
	}
	lines := make([]string, 0, len(all))
	for _, row := range all {
		var b strings.Builder
		for i, cell := range row {
			b.WriteString(cell)
			if i < len(row)-1 {
				b.WriteString(strings.Repeat(" ", widths[i]-Width(cell)+2))
			}
		}
		lines = append(lines, b.String())
	}
	return lines
}

// Empty reports whether the table has no rows.
func (g *Grid) Empty() bool { return len(g.rows) == 0 }

// Write writes the table.
func (g *Grid) Write(w io.Writer) error { return WriteLines(w, g.Lines()) }

// WriteLines writes each line with a line break.
func WriteLines(w io.Writer, lines []string) error {
	for _, line := range lines {
		if _, err := fmt.Fprintln(w, line); err != nil {
			return err
		}
	}
	return nil
}

// Width returns how many terminal columns the text takes. Colour codes take none.
func Width(s string) int { return ansi.StringWidth(s) }

// Cut shortens the text to the given width. If it cuts anything, the last column is an ellipsis. It keeps all colour
// codes, so that each colour ends.
func Cut(s string, width int) string { return ansi.Truncate(s, width, "…") }
