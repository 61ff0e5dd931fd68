package planview

import (
	"cmp"
	"fmt"
	"strings"

	"devctl/ignition/diff"
	"devctl/internal/cli/output"
	"devctl/internal/engine"
	"devctl/internal/ops"
)

// columns is the maximum width of sentences. Lines of files are not wrapped.
const columns = 80

// Folded returns a plan whose text leaves out the units and files of a deployment that changes services.
func (p Plan) Folded() Plan {
	p.folded = len(p.Services) > 0
	return p
}

// Lines returns the plan as text for a terminal.
func (p Plan) Lines(s output.Style) []string {
	lines := p.summaryLines(s)
	for _, g := range p.Groups {
		lines = append(lines, p.groupLines(g, s)...)
		lines = append(lines, "")
	}

	if len(p.Packages) > 0 {
		lines = append(lines, s.Bold("Debian packages"))
		for _, line := range p.packageLines() {
			lines = append(lines, wrap("  "+s.Warn("~")+" ", line)...)
		}
		lines = append(lines, "")
	}
	for _, change := range p.Buckets {
		lines = append(lines, s.Bold("outside the stack: ")+change, "")
	}
	for _, rule := range p.ForeignRules {
		lines = append(append(lines, wrap(s.Warn("drift: "), rule+".")...), "")
	}
	lines = append(lines, p.priceLines(s)...)
	if len(p.Unknowns) > 0 {
		lines = append(lines, s.Bold("What this preview cannot know"))
		for _, u := range p.Unknowns {
			lines = append(lines, wrap("  - ", u)...)
		}
		lines = append(lines, "")
	}

	if len(p.Losses) > 0 {
		lines = append(append(lines, wrap(s.Bad("! "), p.LossText()+".")...), "")
	}
	if p.Against != "" {
		lines = append(lines, wrap("", "Compared with the spec in "+p.Against+".")...)
	}
	if len(p.Risks) > 0 { // the top may have left the screen
		lines = append(lines, s.Bad("! ")+ops.Count(len(p.Risks), "change costs", "changes cost")+" data or protection: see the top.")
	}
	if caveat := p.caveat(); caveat != "" {
		lines = append(lines, wrap("", caveat)...)
	}
	return append(lines, p.Line())
}

func (p Plan) groupLines(g Group, s output.Style) []string {
	lines := []string{s.Bold(g.Name)}
	for _, m := range g.Machines {
		lines = append(lines, wrap("  "+machineMark(m.Action, s)+" ", m.title())...)
	}
	if g.disturbs() {
		lines = append(lines, wrap("    ", noticed(g, s))...)
	}
	if p.folded && g.Name == groupDeployment {
		return append(lines, s.Faint("    --verbose shows the units, their files and the planned order"))
	}

	starting, configs := g.starting()
	if starting != "" {
		lines = append(lines, wrap("  "+s.Good("+")+" ", "start "+starting)...)
	}
	for _, c := range configs {
		lines = append(lines, c.text(s, g.Name == groupDeployment)...)
	}

	if len(g.Steps) > 0 {
		lines = append(lines, "  "+stepsTitle)
	}
	for i, step := range g.Steps {
		lines = append(lines, wrap(fmt.Sprintf("    %2d. ", i+1), step)...)
	}

	for _, r := range p.rows(g) {
		lines = append(lines, wrap("  "+mark(r.op, s)+" ", r.title)...)
		lines = append(lines, diffText("      ", r.lines, s)...)
	}
	return lines
}

// noticed returns the group's sentence in a colour that shows how severe it is.
func noticed(g Group, s output.Style) string {
	switch {
	case g.Notice.worse(NoticeStall):
		return s.Bad(g.sentence())
	case g.Notice.worse(NoticeAccess):
		return s.Warn(g.sentence())
	}
	return g.sentence()
}

func mark(op engine.Op, s output.Style) string {
	return map[engine.Op]string{
		engine.OpCreate: s.Good("+"), engine.OpUpdate: s.Warn("~"), engine.OpReplace: s.Bad("±"), engine.OpDelete: s.Bad("-"),
	}[op]
}

func machineMark(a Action, s output.Style) string {
	return map[Action]string{
		ActionCreate: s.Good("+"), ActionReplace: s.Bad("±"), ActionRestart: s.Warn("~"), ActionResize: s.Warn("~"), ActionRemove: s.Bad("-"),
		ActionInstall: s.Good("+"), ActionUpdate: s.Warn("~"),
	}[a]
}

// text describes the differences in a configuration. In a deployment it only names parts that are added or removed as a
// whole.
func (c Config) text(s output.Style, deployment bool) []string {
	lines := wrap("  "+s.Warn("~")+" ", c.title(deployment))
	if c.SameAs != "" {
		return lines
	}
	for _, p := range c.Parts {
		sign := map[diff.Op]string{diff.Added: s.Good("+"), diff.Changed: s.Warn("~"), diff.Removed: s.Bad("-")}[p.Op]
		lines = append(lines, wrap("      "+sign+" ", p.title())...)
		if p.SameAs != "" {
			continue
		}
		lines = append(lines, diffText("        ", p.attributes(), s)...)
		lines = append(lines, diffText("        ", p.content(deployment), s)...)
	}
	return lines
}

// title says which nodes have the configuration.
func (c Config) title(deployment bool) string {
	what := "configuration of "
	if deployment {
		what = "on "
	}
	title := what + strings.Join(c.Nodes, ", ")
	switch {
	case c.Unknown:
		title += ": known during the update"
	case c.SameAs != "":
		title += " changes as on " + c.SameAs
	}
	return title
}

// title says what differs. If the plan showed the difference before, it says where.
func (p Part) title() string {
	title := string(p.Kind) + " " + p.Name
	if p.SameAs != "" {
		title += " " + map[diff.Op]string{diff.Added: "is added", diff.Changed: "changes", diff.Removed: "is removed"}[p.Op] + " as on " + p.SameAs
	}
	return title
}

// attributes returns the differences other than the content, as lines of a diff. A removed part has none.
func (p Part) attributes() []string {
	var lines []string
	if p.Op == diff.Removed {
		return nil
	}
	for _, a := range p.Attributes {
		switch {
		case a.Old == secret || a.New == secret:
			lines = append(lines, " "+a.Name+": a secret changes")
		case p.Op == diff.Added:
			lines = append(lines, "+"+a.Name+": "+a.New)
		case len(a.Name)+len(a.Old)+len(a.New) > columns-16 && a.Old != "" && a.New != "":
			lines = append(lines, "-"+a.Name+": "+a.Old, "+"+a.Name+": "+a.New)
		default:
			lines = append(lines, fmt.Sprintf(" %s: %s → %s", a.Name, orNone(a.Old), orNone(a.New)))
		}
	}
	return lines
}

func orNone(value string) string { return cmp.Or(value, "(none)") }

// content returns the useful part of the diff. It leaves out removed files and the heading of new ones.
func (p Part) content(deployment bool) []string {
	switch {
	case p.Op == diff.Removed, p.Op == diff.Added && deployment && p.Kind != kindService, len(p.Diff) == 0:
		return nil
	case p.Op == diff.Added:
		return p.Diff[1:]
	}
	return p.Diff
}

// diffText formats the lines of a diff for a terminal. The marks have their own column, and the heading of a hunk
// becomes an ellipsis.
func diffText(indent string, lines []string, s output.Style) []string {
	var out []string
	for _, line := range lines {
		if strings.HasPrefix(line, "@@ -1,") { // the hunk starts at the first line
			continue
		}
		body := strings.TrimRight(line[:1]+" "+line[1:], " ")
		switch line[0] {
		case '+':
			body = s.Good(body)
		case '-':
			body = s.Bad(body)
		case '@':
			body = s.Faint("  ⋯")
		}
		out = append(out, strings.TrimRight(indent+body, " "))
	}
	return out
}

// wrap breaks text after a lead into lines. It indents further lines by the width of the lead.
func wrap(lead, text string) []string {
	indent := strings.Repeat(" ", output.Width(lead))
	var lines []string
	line := lead
	for i, word := range strings.Fields(text) {
		if i > 0 && output.Width(line)+1+output.Width(word) > columns {
			lines = append(lines, line)
			line = indent + word
			continue
		}
		if i > 0 {
			line += " "
		}
		line += word
	}
	return append(lines, line)
}
