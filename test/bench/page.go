package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"
)

// heading starts each section of the page.
const heading = "\n## "

const pageTitle = "# Benchmarks\n"

// headline names a cell in the table of a section.
type headline struct {
	what    string
	section string // its title
	row     string // the first cell
	column  string
}

// headlines are the table at the top of the page. They are read from the page, because a run may only have some parts.
var headlines = []headline{
	{"create a stack of 8 nodes from existing images", "`devctl up` against the bare script", "8", "devctl up"},
	{"deploy a changed file in an image of 1 GB", deploysTitle, changedFile, "answers"},
	{"deploy a new service", peersTitle, "one new service", "devctl"},
	{"deploy a new service with Nomad", peersTitle, "one new service", "Nomad"},
	{"update ten services", peersTitle, "an update of ten", "devctl"},
	{"update ten services with Nomad", peersTitle, "an update of ten", "Nomad"},
	{"create a Redis server", "Redis servers on request", "one server", "devctl"},
	{"pause after the active load balancer is killed", "Time to heal",
		"the holder of the virtual IP is killed", "served again: median"},
	{"pause after the node of a Redis primary is killed", "Time to heal",
		"the node of a primary is killed", "served again: median"},
	{"pause after the node of a PostgreSQL primary is lost", "Failover of PostgreSQL",
		"the primary's machine is lost", "commits resume: median"},
	{"pause after the worker of a single instance is lost", "A service leaves a lost worker", "its worker", "median"},
	{"percent of a core for an idle stack of 8 nodes", idleTitle, "the stack", "percent of a core"},
	{"percent of a core for the idle stack of `devctl init`", idleTitle, "the stack of `init`", "percent of a core"},
	{"plan and assign 3,000 instances on 300 workers", "The controllers of a large stack",
		"first deploy: time", "300 workers"},
}

// updatePage adds sections to the page in a file.
func updatePage(file, sections string) error {
	old, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return os.WriteFile(file, []byte(merged(string(old), sections)), 0o644)
}

// merged returns a page in which the new sections replace those with their titles, and that has current headlines.
func merged(page, sections string) string {
	all := strings.Split(page, heading)
	for _, s := range strings.Split(sections, heading)[1:] {
		title, _, _ := strings.Cut(s, "\n")
		if at := indexOf(all, title); at >= 0 {
			all[at] = s
		} else {
			all = append(all, s)
		}
	}
	all[0] = pageTitle + "\n" + headlinesOf(all)
	return strings.Join(all, heading)
}

func indexOf(sections []string, title string) int {
	return slices.IndexFunc(sections, func(s string) bool { return strings.HasPrefix(s, title+"\n") })
}

var (
	measuredWith = regexp.MustCompile(`Measured with devctl (\S+)\.`)
	notInAnchors = regexp.MustCompile(`[^a-z0-9 -]`)
)

// headlinesOf returns the table of those headlines that the sections have.
func headlinesOf(sections []string) string {
	var rows [][]string
	for _, h := range headlines {
		at := indexOf(sections, h.section)
		if at < 0 {
			continue
		}
		value, version := h.find(sections[at]), measuredWith.FindStringSubmatch(sections[at])
		if value == "" || version == nil {
			continue
		}
		anchor := strings.ReplaceAll(notInAnchors.ReplaceAllString(strings.ToLower(h.section), ""), " ", "-")
		rows = append(rows, []string{fmt.Sprintf("[%s](#%s)", h.what, anchor), value, version[1]})
	}
	return table([]string{"what", "result", "measured with devctl"}, rows)
}

// find returns the headline's cell in a section, or "".
func (h headline) find(section string) string {
	column := -1
	for line := range strings.Lines(section) {
		cells := strings.Split(strings.TrimSuffix(strings.TrimPrefix(line, "| "), " |\n"), " | ")
		if column < 0 {
			column = slices.Index(cells, h.column)
		} else if cells[0] == h.row && column < len(cells) {
			return cells[column]
		}
	}
	return ""
}

func table(head []string, rows [][]string) string {
	var b strings.Builder
	for _, cells := range slices.Concat([][]string{head, slices.Repeat([]string{"---"}, len(head))}, rows) {
		fmt.Fprintf(&b, "| %s |\n", strings.Join(cells, " | "))
	}
	return b.String()
}
