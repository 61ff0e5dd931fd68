package planview

import (
	"fmt"
	"strings"

	"devctl/internal/cli/output"
	"devctl/internal/engine"
)

// summaryLines returns the risks, the services and the keys of the spec for a terminal.
func (p Plan) summaryLines(s output.Style) (lines []string) {
	var risks, services, keys []string
	for _, r := range p.Risks {
		risks = append(risks, wrap("  "+s.Bad("!")+" ", r.Text)...)
		if r.Keep != "" { // it has a line to copy, so it is not wrapped
			risks = append(risks, "    "+r.Keep)
		}
	}
	for _, c := range p.Services {
		services = append(services, wrap("  "+mark(c.Op, s)+" ", c.Name+": "+c.words())...)
	}
	for _, c := range p.Spec {
		keys = append(keys, wrap("  "+s.Warn("~")+" ", c.words())...)
	}
	for _, part := range []section{{"data and protection", risks}, {"services", services}, {"spec", keys}} {
		if len(part.lines) > 0 {
			lines = append(lines, s.Bold(part.title))
			lines = append(lines, part.lines...)
			lines = append(lines, "")
		}
	}
	return lines
}

// ChangeLines returns one line for each service and each key of the spec that changes. Services with the same update share one.
func (p Plan) ChangeLines(s output.Style) (lines []string) {
	names := map[string][]string{} // of the updated services, by their change
	for _, c := range p.Services {
		if c.Op == engine.OpUpdate {
			names[c.words()] = append(names[c.words()], c.Name)
		}
	}

	for _, c := range p.Services {
		alike := []string{c.Name}
		if c.Op == engine.OpUpdate {
			alike = names[c.words()]
		}
		if alike[0] == c.Name {
			lines = append(lines, mark(c.Op, s)+" "+strings.Join(alike, ", ")+": "+c.words())
		}
	}
	for _, c := range p.Spec {
		lines = append(lines, s.Warn("~")+" "+c.words())
	}
	return lines
}

// cautionMarkdown returns refusals, lost data and lost protection, or "".
func (p Plan) cautionMarkdown() string {
	var lines []string
	for _, refusal := range p.Refusals { // a terminal gets them as an error
		lines = append(lines, "> - up refuses this: "+literal(refusal)+".")
	}
	if len(p.Losses) > 0 {
		lines = append(lines, "> - "+escaped(p.LossText())+".")
	}
	for _, r := range p.Risks {
		lines = append(lines, "> - "+literal(r.String()))
	}
	return block("> [!CAUTION]", lines, "> - and %d more")
}

// summaryMarkdown returns tables of the services and of the keys of the spec.
func (p Plan) summaryMarkdown() string {
	var services, keys []string
	for _, c := range p.Services {
		services = append(services, fmt.Sprintf("| **%s** | %s |", literal(c.Name), literal(c.words())))
	}
	for _, c := range p.Spec {
		keys = append(keys, fmt.Sprintf("| **%s** |%s |", literal(c.Key), literal(strings.TrimPrefix(c.words(), c.Key))))
	}
	const more = "| and %d more | |"
	return block("| Service | Change |\n|---|---|", services, more) + block("| Spec | Change |\n|---|---|", keys, more)
}

// block returns a paragraph with as many lines as fit into its share of a comment. more is the format of a line that
// counts the others.
func block(head string, lines []string, more string) string {
	if len(lines) == 0 {
		return ""
	}
	var b strings.Builder
	fmt.Fprintln(&b, head)
	for i, line := range lines {
		if b.Len()+len(line) > maxMarkdown/4 {
			fmt.Fprintf(&b, more+"\n", len(lines)-i)
			break
		}
		fmt.Fprintln(&b, line)
	}
	return b.String() + "\n"
}

// literal escapes a text with values of users, so that it becomes neither markup nor a mention.
func literal(text string) string {
	return strings.NewReplacer(
		`\`, `\\`, "|", `\|`, "*", `\*`, "`", "\\`", "](", `]\(`, "~", `\~`, "$", `\$`, "__", `\_\_`, " _", ` \_`,
		" @", " @&#8203;", "[@", "[@&#8203;", "\n", " ",
	).Replace(escaped(text))
}
