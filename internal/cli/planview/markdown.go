package planview

import (
	"cmp"
	"fmt"
	"strings"

	"devctl/ignition/diff"
	"devctl/internal/base/lists"
	"devctl/internal/engine"
	"devctl/internal/ops"
)

// maxMarkdown is the maximum number of bytes in a comment. GitHub allows 65,536 characters, and the generated workflow posts
// 65,000 bytes. GitLab allows a million.
const maxMarkdown = 64_900

// section is a folded part of the Markdown, with a title and the differences.
type section struct {
	title string
	lines []string // of a diff
}

// Markdown returns the plan as a comment for a pull request: risks, tables of services and groups, then the details in folded
// sections. It has at most maxMarkdown bytes. If something is left out, it names the command that shows
// everything.
func (p Plan) Markdown(command string) string {
	head := p.markdownHead()
	var all []section
	for _, g := range p.Groups {
		all = append(all, p.sections(g)...)
	}

	room := maxMarkdown - len(head) - 400 // for the last sentence
	var b strings.Builder
	b.WriteString(head)
	cutLines, cutSections := 0, 0
	for _, s := range all {
		text := s.markdown()
		size := len(text)
		if cutSections == 0 && size <= room {
			b.WriteString(text)
			room -= size
			continue
		}

		left := len(s.lines)
		if cutSections == 0 { // of the first section that does not fit, include as much as possible
			if shorter := s.cut(room); len(shorter.lines) > 0 {
				b.WriteString(shorter.markdown())
				left -= len(shorter.lines)
			}
		}
		cutLines += left
		cutSections++
	}

	if cutSections > 0 {
		fmt.Fprintf(&b, "\n> [!WARNING]\n> This comment is cut: %s of %s do not fit. `%s` shows all of it.\n",
			ops.Count(cutLines, "line", "lines"), ops.Count(cutSections, "section", "sections"), command)
	}
	return b.String()
}

// markdownHead returns the part that is always included.
func (p Plan) markdownHead() string {
	var b strings.Builder
	fmt.Fprintf(&b, "### devctl preview of stack `%s` (%s)\n\n", p.Stack, p.Provider)
	b.WriteString(p.cautionMarkdown())

	verdict := p.Line()
	if len(p.Groups) > 0 {
		verdict = fmt.Sprintf("**%s** Users notice: **%s**.", strings.TrimPrefix(verdict, "Stack "+p.Stack+": "), p.Notice.text())
	}
	if caveat := p.caveat(); caveat != "" {
		verdict += " **" + literal(caveat) + "**"
	}
	fmt.Fprintln(&b, verdict)

	if summary := p.summaryMarkdown(); summary != "" || len(p.Groups) > 0 {
		b.WriteString("\n" + summary)
	}
	if len(p.Groups) > 0 {
		b.WriteString("| | Resources | Machines | Users notice |\n|---|---|---|---|\n")
		for _, g := range p.Groups {
			changed := strings.Join(counted(g.Resources), ", ")
			machines := strings.Join(lists.Map(g.Machines, Machines.title), "; ")
			notice := strings.TrimPrefix(g.sentence(), "users notice ")
			fmt.Fprintf(&b, "| **%s** | %s | %s | %s |\n", g.Name, cell(changed), cell(machines), cell(notice))
		}
	}

	for _, change := range p.Buckets {
		fmt.Fprintf(&b, "\n**Outside the stack:** %s\n", literal(change))
	}
	for _, rule := range p.ForeignRules {
		fmt.Fprintf(&b, "\n**Drift:** %s.\n", literal(rule))
	}
	b.WriteString(p.priceMarkdown())
	b.WriteString(p.packagesText())
	if p.Against != "" {
		fmt.Fprintf(&b, "\nCompared with the spec in `%s`.\n", p.Against)
	}
	if len(p.Unknowns) > 0 {
		b.WriteString("\n> [!NOTE]\n> What this preview cannot know:\n")
		for _, u := range p.Unknowns {
			fmt.Fprintf(&b, "> - %s\n", strings.ReplaceAll(escaped(u), "\n", " "))
		}
	}
	return b.String()
}

func escaped(text string) string {
	return strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;").Replace(text)
}

func cell(text string) string {
	return cmp.Or(strings.ReplaceAll(escaped(text), "|", `\|`), "–")
}

// sections returns the details of a group: first each configuration, then the resources.
func (p Plan) sections(g Group) []section {
	var all []section
	starting, configs := g.starting()
	if starting != "" {
		all = append(all, section{"new units", wrap(" ", "start "+starting)})
	}
	for _, c := range configs {
		all = append(all, c.section(g.Name == groupDeployment))
	}

	if len(g.Steps) > 0 {
		steps := section{title: stepsTitle}
		for i, step := range g.Steps {
			steps.lines = append(steps.lines, fmt.Sprintf(" %d. %s", i+1, step))
		}
		all = append(all, steps)
	}

	listed := section{title: g.Name + ": resources"}
	rows := p.rows(g)
	if len(rows) == 1 && len(rows[0].lines) == 0 {
		return append(titled(g, all), section{title: g.Name + ": " + rows[0].title})
	}
	for _, r := range rows {
		sign := map[engine.Op]string{engine.OpCreate: "+", engine.OpUpdate: "!", engine.OpReplace: "!", engine.OpDelete: "-"}[r.op]
		listed.lines = append(listed.lines, sign+" "+r.title)
		for _, line := range r.lines {
			if line[0] == '@' {
				listed.lines = append(listed.lines, line)
				continue
			}
			listed.lines = append(listed.lines, line[:1]+"   "+line[1:])
		}
	}

	all = titled(g, all)
	if len(listed.lines) > 0 {
		all = append(all, listed)
	}
	return all
}

// titled adds the group's name to the titles.
func titled(g Group, sections []section) []section {
	for i := range sections {
		sections[i].title = g.Name + ": " + sections[i].title
	}
	return sections
}

// section describes the differences in a configuration.
func (c Config) section(deployment bool) section {
	s := section{title: c.title(deployment)}
	if c.SameAs != "" {
		return s
	}
	var names []string
	for _, p := range c.Parts {
		names = append(names, p.Name)
		sign := map[diff.Op]string{diff.Added: "+", diff.Changed: "!", diff.Removed: "-"}[p.Op]
		if p.SameAs != "" {
			s.lines = append(s.lines, sign+" "+p.title())
			continue
		}
		s.lines = append(s.lines, fmt.Sprintf("%s %s %s", sign, p.title(), p.Op))
		s.lines = append(s.lines, p.attributes()...)
		s.lines = append(s.lines, p.content(deployment)...)
	}
	if len(names) > maxNamed {
		names = append(names[:maxNamed:maxNamed], fmt.Sprintf("%d more", len(names)-maxNamed))
	}
	if len(names) > 0 {
		s.title += ": " + strings.Join(names, ", ")
	}
	return s
}

// markdown returns the folded section. Its lines are in a code block whose fence does not occur in them.
func (s section) markdown() string {
	if len(s.lines) == 0 {
		return "\n" + escaped(s.title) + "\n"
	}
	fence := "```"
	for strings.Contains(strings.Join(s.lines, "\n"), fence) {
		fence += "`"
	}
	return fmt.Sprintf("\n<details><summary>%s</summary>\n\n%sdiff\n%s\n%s\n</details>\n", escaped(s.title), fence, strings.Join(s.lines, "\n"), fence)
}

// cut returns the part of the section that fits. It has no lines if nothing fits.
func (s section) cut(room int) section {
	short := section{title: s.title + " (cut)"}
	size := len(short.markdown())
	for _, line := range s.lines {
		if size += len(line) + 1; size > room {
			break
		}
		short.lines = append(short.lines, line)
	}
	return short
}
