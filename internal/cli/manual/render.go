package manual

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/yuin/goldmark/v2/ast"
	tableast "github.com/yuin/goldmark/v2/extension/ast"

	"devctl/internal/base/lists"
	"devctl/internal/cli/output"
)

// Layout describes the terminal that a topic is rendered for.
type Layout struct {
	Width int
	Style output.Style
	// Command shows a topic if its name follows, for example "devctl docs".
	Command string
}

// Render returns the lines of a topic. Links become numbered notes at the end of their section, each with the command
// that follows the link.
func (m *Manual) Render(topic *Topic, layout Layout) []string {
	r := &renderer{Layout: layout, manual: m, topic: topic}

	var paragraphs [][]string
	for _, block := range topic.blocks {
		if block.Kind() == ast.KindHeading {
			paragraphs = append(paragraphs, r.takeNotes())
		}
		paragraphs = append(paragraphs, r.block(block, layout.Width))
	}
	paragraphs = append(paragraphs, r.takeNotes())

	if !topic.IsPage() {
		page := m.at(topic.file)
		origin := fmt.Sprintf("This is a section of %q: %s %s", page.Title, layout.Command, page.Name)
		paragraphs = append(paragraphs, []string{layout.Style.Faint(origin)})
	}

	return separated(paragraphs)
}

// renderer renders one topic.
type renderer struct {
	Layout
	manual *Manual
	topic  *Topic

	notes   []string // the targets of the current section's links
	written int      // number of notes in earlier sections
}

// block returns the lines of a block. Comments and other HTML have none.
func (r *renderer) block(node ast.Node, width int) []string {
	switch node := node.(type) {
	case *ast.Heading:
		return []string{r.Style.Bold(strings.Repeat("#", node.Level) + " " + plainText(node, r.topic.source))}
	case *ast.Paragraph:
		return wrap(r.inline(node), width)
	case *ast.CodeBlock:
		code := strings.TrimRight(node.Value.Str(r.topic.source), "\n")
		return indent(strings.Split(code, "\n"), "    ")
	case *ast.List:
		return r.list(node, width)
	case *tableast.Table:
		return r.table(node, width)
	default:
		return separated(lists.Map(children(node), func(child ast.Node) []string { return r.block(child, width) }))
	}
}

func (r *renderer) list(list *ast.List, width int) (lines []string) {
	for i, item := range children(list) {
		marker := "- "
		if list.IsOrdered() {
			marker = fmt.Sprint(list.Start+i, ". ")
		}

		if i > 0 && !list.IsTight {
			lines = append(lines, "")
		}
		lines = append(lines, indent(r.block(item, width-len(marker)), marker)...)
	}
	return lines
}

// table returns aligned columns if they fit. Otherwise each row becomes a paragraph, with a line for each cell.
func (r *renderer) table(table *tableast.Table, width int) []string {
	cells := func(row ast.Node) []string { return lists.Map(children(row), r.inline) }
	header := cells(table.FirstChild())
	var body [][]string
	if rows, ok := table.LastChild().(*tableast.TableBody); ok {
		body = lists.Map(children(rows), cells)
	}

	grid := output.NewGrid(lists.Map(header, r.Style.Bold)...)
	for _, row := range body {
		grid.Row(slices.Clone(row)...)
	}
	lines := lists.Map(grid.Lines(), func(line string) string { return strings.TrimRight(unglue(line), " ") })
	if !slices.ContainsFunc(lines, func(line string) bool { return output.Width(line) > width }) {
		return lines
	}

	return separated(lists.Map(body, func(row []string) []string { return r.record(header, row, width) }))
}

// record returns the first cell of a row, and the others below it. With several, each starts with its column's header.
func (r *renderer) record(header, row []string, width int) []string {
	const margin = "    "

	lines := wrap(row[0], width)
	for i, cell := range row[1:] {
		if cell == "" {
			continue
		}

		if label := header[i+1]; label != "" && len(row) > 2 {
			cell = eachWord(label+":", r.Style.Faint) + " " + cell
		}
		lines = append(lines, indent(wrap(cell, width-len(margin)), margin)...)
	}
	return lines
}

// glue stands for a space at which a line must not break, so that inline commands can be copied.
const glue = "\u00a0"

func unglue(text string) string { return strings.ReplaceAll(text, glue, " ") }

// inline returns the text of a node's children as one line.
func (r *renderer) inline(parent ast.Node) string {
	var b strings.Builder
	source := r.topic.source

	for _, node := range children(parent) {
		switch node := node.(type) {
		case *ast.Text:
			b.WriteString(node.Value.Value(source))
			if node.SoftLineBreak() || node.HardLineBreak() {
				b.WriteByte(' ')
			}
		case *ast.CodeSpan:
			b.WriteString("`" + strings.ReplaceAll(plainText(node, source), " ", glue) + "`")
		case *ast.Emphasis, *ast.Strong:
			b.WriteString(eachWord(r.inline(node), r.Style.Bold))
		case *ast.Link:
			b.WriteString(r.inline(node) + r.note(node.Destination.Value(source)))
		case *ast.Image:
			b.WriteString("Image: " + r.inline(node) + r.note(node.Destination.Value(source)))
		case *ast.AutoLink:
			b.WriteString(node.Destination.Value(source))
		case *ast.RawHTML:
			b.WriteString(node.Value.Value(source))
		}
	}
	return b.String()
}

// note records the target of a link, and returns its mark.
func (r *renderer) note(destination string) string {
	target := r.describe(destination)
	if !slices.Contains(r.notes, target) {
		r.notes = append(r.notes, target)
	}

	number := r.written + slices.Index(r.notes, target) + 1
	return glue + r.Style.Faint(fmt.Sprintf("[%d]", number))
}

// describe says how to follow a link.
func (r *renderer) describe(destination string) string {
	if strings.Contains(destination, "://") {
		return destination
	}

	target := r.topic.resolve(destination)
	if topic := r.manual.at(target); topic != nil {
		return r.Command + " " + topic.Name
	}
	return path.Join(directory, target) + " in the repository of devctl"
}

// takeNotes returns the lines of the current section's notes, and starts the next section.
func (r *renderer) takeNotes() (lines []string) {
	for _, target := range r.notes {
		r.written++
		lines = append(lines, r.Style.Faint(fmt.Sprintf("[%d] %s", r.written, target)))
	}

	r.notes = nil
	return lines
}

// eachWord styles each word separately, because pagers reset the style at the end of a line.
func eachWord(text string, style func(string) string) string {
	return strings.Join(lists.Map(strings.Split(text, " "), style), " ")
}

// wrap breaks text at spaces only: a break at a hyphen would split flags and names.
func wrap(text string, width int) (lines []string) {
	for _, word := range strings.FieldsFunc(text, func(r rune) bool { return r == ' ' }) {
		word = unglue(word)
		if last := len(lines) - 1; last >= 0 && output.Width(lines[last])+1+output.Width(word) <= width {
			lines[last] += " " + word
		} else {
			lines = append(lines, word)
		}
	}
	return lines
}

// indent puts the lead before the first line, and as many spaces before the others.
func indent(lines []string, lead string) (indented []string) {
	for _, line := range lines {
		indented = append(indented, strings.TrimRight(lead+line, " "))
		lead = strings.Repeat(" ", len(lead))
	}
	return indented
}

// separated joins paragraphs with empty lines.
func separated(paragraphs [][]string) (lines []string) {
	for _, paragraph := range paragraphs {
		if len(lines) > 0 && len(paragraph) > 0 {
			lines = append(lines, "")
		}
		lines = append(lines, paragraph...)
	}
	return lines
}
