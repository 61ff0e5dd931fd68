package stacks

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"devctl/ignition"
	"devctl/internal/base/lists"
)

// Problem is one error in a spec.
type Problem struct {
	File    string `json:"file"`
	Line    int    `json:"line"`             // from 1; 0 means the whole file
	Column  int    `json:"column,omitempty"` // from 1; 0 means unknown
	Path    string `json:"path,omitempty"`   // for example devctl:network.zones[1]
	Value   string `json:"value,omitempty"`  // the current value, shortened
	Message string `json:"message"`          // what is wrong and what would be valid
}

// String returns file:line:col: path: message, without unknown parts.
func (p Problem) String() string {
	place := p.File
	for _, n := range []int{p.Line, p.Column} {
		if n == 0 {
			break
		}
		place += fmt.Sprintf(":%d", n)
	}
	if p.Path == "" {
		return place + ": " + p.Message
	}
	return place + ": " + visible(p.Path) + ": " + p.Message
}

// visible quotes a text that has characters which editors do not show, such as a no-break space.
func visible(text string) string {
	if strings.ContainsFunc(text, func(r rune) bool { return !strconv.IsPrint(r) }) {
		return strconv.Quote(text)
	}
	return text
}

// Limits of Summarize.
const maxShown, maxAlike, shortList = 50, 3, 20

// Summarize returns a line for each problem. In a long list, it only counts those that repeat a message, and those at the end.
func Summarize(problems []Problem) (lines []string) {
	if len(problems) <= shortList {
		return lists.Map(problems, Problem.String)
	}

	total, shown, left := map[string]int{}, map[string]int{}, len(problems)
	for _, p := range problems {
		total[p.Message]++
	}

	for _, p := range problems {
		if shown[p.Message]++; shown[p.Message] > maxAlike {
			continue
		}
		if len(lines) == maxShown {
			return append(lines, fmt.Sprintf("and %d more", left))
		}

		line := p.String()
		if more := total[p.Message] - maxAlike; shown[p.Message] == maxAlike && more > 0 {
			line += fmt.Sprintf(" (and %d more like this)", more)
			left -= more
		}
		lines, left = append(lines, line), left-1
	}
	return lines
}

// SpecError contains all problems of a spec file, in line order.
type SpecError struct {
	Problems []Problem
	Next     string    // what helps, if the file is not a spec
	Notes    []Problem // are not mistakes, but may explain the problems
}

// Error returns lines for the problems, and one that says what to do next.
func (e *SpecError) Error() string {
	var b strings.Builder
	for _, p := range Summarize(e.Problems) {
		fmt.Fprintln(&b, p)
	}
	for _, note := range Summarize(e.Notes) {
		fmt.Fprintln(&b, "note:", note)
	}
	if e.Next != "" {
		return b.String() + e.Next
	}
	fmt.Fprintf(&b, "`devctl config schema` describes every key; `devctl config check %s` checks it again", e.Problems[0].File)
	return b.String()
}

func newSpecError(problems []Problem) *SpecError {
	slices.SortStableFunc(problems, func(a, b Problem) int {
		return cmp.Or(cmp.Compare(a.Line, b.Line), cmp.Compare(a.Column, b.Column), cmp.Compare(a.Path, b.Path))
	})
	return &SpecError{Problems: problems}
}

type position struct{ line, column int }

// source contains the positions of a spec's values, and the snippets that it names.
type source struct {
	file         string
	positions    map[string]position // by path; "" is the config mapping
	providerKeys []providerKey
	snippets     map[string]ignition.Snippet // by file, see ReadSnippets
}

// has reports whether the file contains the key at path.
func (s source) has(path string) bool {
	_, found := s.positions[path]
	return found
}

// Has reports whether the spec's file contains a key, such as devctl:network.cidr.
func (s *Spec) Has(key string) bool { return s.source.has(key) }

// Position returns where the spec's file has the value of a key. Both count from 1, and are 0 for a missing key.
func (s *Spec) Position(key string) (line, column int) {
	at := s.source.positions[key]
	return at.line, at.column
}

// problem returns a problem with the value at path. If the value is a default, it uses the position of the nearest
// mapping around it.
func (s source) problem(path, value, message string) Problem {
	place := path
	for place != "" && !s.has(place) {
		place, _ = parent(place)
	}
	at := s.positions[place]
	return Problem{File: s.file, Line: at.line, Column: at.column, Path: path, Value: value, Message: message}
}
