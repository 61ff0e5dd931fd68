// Package manual finds the pages and sections of devctl's manual, and renders them for a terminal.
package manual

import (
	"cmp"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"unicode"

	"github.com/yuin/goldmark/v2/ast"
	"github.com/yuin/goldmark/v2/extension"
	"github.com/yuin/goldmark/v2/parser"
)

// indexFile is the manual's index. The text of each of its links is a term that finds the link's target.
const indexFile = "README.md"

// Paths in the manual start at docs/, and the changelog is next to that directory.
const directory, changelogFile = "docs", "../CHANGELOG.md"

// Part is a directory of the manual.
type Part struct {
	Title string
	dir   string
	// prefix starts the names of its pages. Only the pages for contributors have one.
	prefix string
}

// parts are in the order of their claim to a name: if a guide has the name of a reference page, the guide gets it.
var parts = []Part{
	{Title: "Overview", dir: "."},
	{Title: "Guides", dir: "guides"},
	{Title: "Reference", dir: "reference"},
	{Title: "Concepts", dir: "concepts"},
	{Title: "Development", dir: "dev", prefix: "dev"},
	{Title: "Design decisions", dir: "dev/decisions", prefix: "decisions"},
}

// ForUsers reports whether the part is about using devctl, and not about its code.
func (p Part) ForUsers() bool { return p.prefix == "" }

// Topic is a page, or a section of one.
type Topic struct {
	// Name identifies the topic on the command line: "servers", or "servers/high-availability".
	Name  string
	Title string
	Part  Part

	file   string // within the manual
	anchor string // empty for a page
	source []byte // of the whole page
	blocks []ast.Node
	ownLen int // number of blocks before the first subsection
}

// IsPage reports whether the topic is a whole page.
func (t *Topic) IsPage() bool { return t.anchor == "" }

// Term is an entry of the index.
type Term struct {
	Text  string
	Topic *Topic
}

// Manual is the parsed manual.
type Manual struct {
	Topics []*Topic // each page is followed by its sections
	Terms  []Term
}

// Source is the Markdown of a manual.
type Source struct {
	Pages     fs.FS
	Changelog []byte // optional
}

// Load parses a manual.
func Load(from Source) (*Manual, error) {
	m := &Manual{}
	markdown := parser.New(parser.WithExtensions(extension.NewTableParser()))

	if from.Changelog != nil {
		page := &Topic{Name: "changelog", Part: parts[0], file: changelogFile, source: from.Changelog}
		m.addPage(page, markdown.Parse(from.Changelog))
	}

	for _, part := range parts {
		names, err := fs.Glob(from.Pages, path.Join(part.dir, "*.md"))
		if err != nil {
			return nil, fmt.Errorf("list the manual's pages: %w", err)
		}

		for _, file := range names {
			source, err := fs.ReadFile(from.Pages, file)
			if err != nil {
				return nil, fmt.Errorf("read the manual: %w", err)
			}

			page := &Topic{Name: m.freeName(part, file), Part: part, file: file, source: source}
			m.addPage(page, markdown.Parse(source))
		}
	}

	m.addTerms()
	return m, nil
}

// freeName returns the shortest name for a page that no earlier page has.
func (m *Manual) freeName(part Part, file string) string {
	if path.Base(file) == indexFile {
		return cmp.Or(part.prefix, "index")
	}

	name := path.Join(part.prefix, strings.TrimSuffix(path.Base(file), ".md"))
	if m.named(name) != nil {
		return strings.TrimSuffix(file, ".md")
	}
	return name
}

// addPage adds a page, and a section for each heading below its title.
func (m *Manual) addPage(page *Topic, document ast.Node) {
	page.blocks = children(document)
	page.ownLen = lengthUntilHeading(page.blocks, deepestLevel)
	m.Topics = append(m.Topics, page)

	seen := map[string]int{}
	for i, block := range page.blocks {
		heading, ok := block.(*ast.Heading)
		if !ok {
			continue
		}

		title := plainText(heading, page.source)
		anchor := uniqueAnchor(title, seen)
		if i == 0 {
			page.Title = title
			continue
		}

		section := *page
		section.Name = page.Name + "/" + anchor
		section.Title = title
		section.anchor = anchor
		section.blocks = page.blocks[i : i+lengthUntilHeading(page.blocks[i:], heading.Level)]
		section.ownLen = lengthUntilHeading(section.blocks, deepestLevel)
		m.Topics = append(m.Topics, &section)
	}
}

const deepestLevel = 6

// lengthUntilHeading counts the blocks until the next heading of this level or a higher one. It skips the first block.
func lengthUntilHeading(blocks []ast.Node, level int) int {
	for i, block := range blocks {
		if heading, ok := block.(*ast.Heading); ok && i > 0 && heading.Level <= level {
			return i
		}
	}
	return len(blocks)
}

// uniqueAnchor returns the anchor that GitHub gives a heading, and counts it in seen.
func uniqueAnchor(title string, seen map[string]int) string {
	anchor := strings.Map(func(r rune) rune {
		switch {
		case r == ' ':
			return '-'
		case r == '-', r == '_', unicode.IsLetter(r), unicode.IsNumber(r):
			return unicode.ToLower(r)
		}
		return -1
	}, title)

	earlier := seen[anchor]
	seen[anchor]++
	if earlier > 0 {
		return fmt.Sprint(anchor, "-", earlier)
	}
	return anchor
}

// addTerms reads the links of the index.
func (m *Manual) addTerms() {
	index := m.at(indexFile)
	if index == nil {
		return
	}

	var visit func(nodes []ast.Node)
	visit = func(nodes []ast.Node) {
		for _, node := range nodes {
			link, ok := node.(*ast.Link)
			if !ok {
				visit(children(node))
			} else if target := m.at(index.resolve(link.Destination.Value(index.source))); target != nil {
				m.Terms = append(m.Terms, Term{Text: plainText(link, index.source), Topic: target})
			}
		}
	}
	visit(index.blocks)
}

// resolve returns the target of a relative link in the topic, as a path from the manual's directory.
func (t *Topic) resolve(destination string) string {
	if strings.HasPrefix(destination, "#") {
		return t.file + destination
	}

	// A link from the changelog enters the manual's directory.
	return strings.TrimPrefix(path.Join(path.Dir(t.file), destination), "../"+directory+"/")
}

// at returns the topic at a path such as "guides/servers.md#high-availability", or nil.
func (m *Manual) at(target string) *Topic {
	file, anchor, _ := strings.Cut(target, "#")
	return m.first(func(t *Topic) bool { return t.file == file && t.anchor == anchor })
}

// named returns the topic with a name, or nil.
func (m *Manual) named(name string) *Topic {
	return m.first(func(t *Topic) bool { return t.Name == name })
}

func (m *Manual) first(matches func(*Topic) bool) *Topic {
	if i := slices.IndexFunc(m.Topics, matches); i >= 0 {
		return m.Topics[i]
	}
	return nil
}

func children(parent ast.Node) []ast.Node { return slices.Collect(parent.Children()) }

// plainText returns the text of a node without markup.
func plainText(node ast.Node, source []byte) string {
	var b strings.Builder

	_ = ast.Walk(node, func(n ast.Node, entering bool) (ast.WalkStatus, error) { // the function returns no error
		if !entering {
			return ast.WalkContinue, nil
		}

		switch n := n.(type) {
		case *ast.Text:
			b.WriteString(n.Value.Value(source))
			if n.SoftLineBreak() || n.HardLineBreak() {
				b.WriteByte(' ')
			}
		case *ast.CodeSpan:
			b.WriteString(n.Value.Value(source))
		case *ast.CodeBlock:
			b.Write(n.Value.Bytes(source))
		case ast.BlockNode:
			b.WriteByte(' ')
		}
		return ast.WalkContinue, nil
	})

	return strings.TrimSpace(b.String())
}
