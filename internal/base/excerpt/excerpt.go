// Package excerpt shortens the output of a failed program to the lines that say why it failed.
package excerpt

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// An excerpt has at most this many lines of each sort.
const (
	firstErrors = 4 // the first error often causes the others
	lastErrors  = 2
	lastLines   = 5
)

var (
	// complaint matches the words with which programs report errors.
	complaint = regexp.MustCompile(`(?i:\b(error|fatal|panic|exception|failed|cannot|could not|unable to|denied|refused|` +
		`not found|not set|no such|does not exist|undefined|aborted)\b)|[a-z](Error|Exception)\b|\bERR!|^E: `)
	// warning matches lines that use such words, although the program has continued.
	warning = regexp.MustCompile(`(?i)\b(warn|warning|deprecated|deprecation)\b`)
	// frame matches the lines of stack traces in Ruby, Node.js, Java, Python, PHP and Go.
	frame  = regexp.MustCompile(`^\s+(from|at) \S|^\s+File ".*", line \d|^#\d+ /|^\s+/\S+:\d+|^\S+:\d+:in .[^']*'$`)
	colour = regexp.MustCompile(`\x1b\[[0-9;?]*[A-Za-z]`)
)

// Plain returns an output without the codes for a terminal's colours and cursor.
func Plain(output string) string { return colour.ReplaceAllString(output, "") }

// Cause returns the first and the last error lines of an output, and its end. It says where it has left lines out.
// A short output only loses its empty lines.
func Cause(lines []string) []string {
	lines = slices.DeleteFunc(slices.Clone(lines), func(line string) bool { return strings.TrimSpace(line) == "" })
	if len(lines) <= firstErrors+lastErrors+lastLines {
		return lines
	}
	var out []string
	next := 0
	for _, at := range choose(lines) {
		switch skipped := at - next; {
		case skipped == 1:
			out = append(out, lines[next])
		case skipped > 1:
			out = append(out, fmt.Sprintf("… %d lines", skipped))
		}
		out = append(out, lines[at])
		next = at + 1
	}
	return out
}

// choose returns the sorted indexes of the lines to keep.
func choose(lines []string) []int {
	var errors, texts []int
	seen := map[string]bool{}
	for at, line := range lines {
		if frame.MatchString(line) || seen[line] {
			continue
		}
		seen[line] = true
		texts = append(texts, at)
		if complaint.MatchString(line) && !warning.MatchString(line) {
			errors = append(errors, at)
		}
	}
	first := errors[:min(firstErrors, len(errors))]
	chosen := slices.Concat(first, last(errors, lastErrors), last(texts, lastLines), []int{len(lines) - 1})
	slices.Sort(chosen)
	return slices.Compact(chosen)
}

func last(indexes []int, n int) []int { return indexes[max(0, len(indexes)-n):] }
