package compat

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// list contains the things that a version offers, each with its type or value, if it has one.
type list map[string]string

// Endings of values and of names that brokenBy understands.
const (
	orAbsent = " or absent" // a field of an answer that may be left out
	required = ", required" // a key that a spec must have
	atLeast  = " minimum"
	atMost   = " maximum"
)

const separator = " = "

func (l list) String() string {
	var b strings.Builder
	for _, name := range slices.Sorted(maps.Keys(l)) {
		b.WriteString(strings.TrimSuffix(name+separator+l[name], separator) + "\n")
	}
	return b.String()
}

func parseList(text string) list {
	l := list{}
	for line := range strings.Lines(text) {
		name, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), separator)
		l[name] = value
	}
	return l
}

// brokenBy returns the changes in a newer list that can break a program.
func (l list) brokenBy(newer list) (changes []string) {
	for name, was := range l {
		if is, exists := newer[name]; !exists {
			changes = append(changes, name+": removed")
		} else if !compatible(name, was, is) {
			changes = append(changes, fmt.Sprintf("%s: changed from %s to %s", name, was, is))
		}
	}
	for name, is := range newer {
		parent := name[:max(0, strings.LastIndex(name, "."))]
		if strings.HasSuffix(is, required) && l[name] == "" && l[parent] != "" {
			changes = append(changes, name+": new and required")
		}
	}
	return changes
}

func compatible(name, was, is string) bool {
	before, _ := strconv.ParseFloat(was, 64)
	after, _ := strconv.ParseFloat(is, 64)
	switch {
	case strings.HasSuffix(name, atLeast):
		return after <= before
	case strings.HasSuffix(name, atMost):
		return after >= before
	}
	return was == is || was == is+orAbsent || was == is+required
}

func TestBrokenBy(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ was, is, want string }{
		{"a", "a\nb", ""},
		{"a\nb", "a", "b: removed"},
		{"a = string", "a = integer", "a: changed from string to integer"},
		{"a = string or absent", "a = string", ""},
		{"a = string", "a = string or absent", "a: changed from string to string or absent"},
		{"a = string, required", "a = string", ""},
		{"a = string", "a = string, required", "a: changed from string to string, required"},
		{"a = object", "a = object\na.b = string, required", "a.b: new and required"},
		{"a = object", "a = object\na.b = object\na.b.c = string, required", ""},
		{"a minimum = 3\na maximum = 9", "a minimum = 0\na maximum = 10", ""},
		{"a minimum = 3", "a minimum = 4", "a minimum: changed from 3 to 4"},
		{"a maximum = +Inf", "a maximum = 9", "a maximum: changed from +Inf to 9"},
	} {
		got := parseList(tc.was).brokenBy(parseList(tc.is))
		if d := cmp.Diff(tc.want, strings.Join(got, "\n")); d != "" {
			t.Errorf("from %q to %q (-want +got):\n%s", tc.was, tc.is, d)
		}
	}
}
