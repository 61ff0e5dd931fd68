package variables

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"devctl/internal/base/textfile"
)

// Compose's library expands variables without a limit, and cannot be stopped. These limits are far above real files.
const (
	maxDefaults  = 1000   // in one value
	maxNesting   = 20     // of defaults
	maxVariables = 10_000 // in one file
)

// inText matches an escaped dollar sign, a variable with the operator of its default, or a closing brace.
var inText = regexp.MustCompile(`\$\$|\$\{?(\w+)(:?[-+?])?|\}`)

// ExpandedSize returns at least the size of a text after its variables are replaced. A variable with a default also
// counts the rest of its line, which the library reads again.
func ExpandedSize(text string, sizeOf func(variable string) int) (int, error) {
	size := len(text)
	if !strings.Contains(text, "$") {
		return size, nil
	}

	var defaults, open int
	for _, at := range inText.FindAllStringSubmatchIndex(text, -1) {
		rest := text[at[0]:]
		isBraced := strings.HasPrefix(rest, "${")
		switch {
		case isBraced:
			open++
		case rest[0] == '}':
			open = max(0, open-1)
		}
		if at[2] >= 0 {
			size += sizeOf(text[at[2]:at[3]])
		}
		if isBraced && at[4] >= 0 {
			line, _, _ := strings.Cut(rest, "\n")
			size += len(line)
			defaults++
		}

		switch {
		case open > maxNesting:
			return 0, fmt.Errorf("nests variables more than %d levels deep: use fewer defaults", maxNesting)
		case defaults > maxDefaults:
			return 0, fmt.Errorf("has more than %d variables with defaults in one value: split it", maxDefaults)
		}
	}
	return size, nil
}

// assignment matches a comment, or a name and its value in the format of .env.
var assignment = regexp.MustCompile(`#.*|([\pL\pN_.\[\]-]+)[^\S\n]*[=:][^\S\n]*` +
	`('(?s:\\.|[^'\\])*'|"(?s:\\.|[^"\\])*"|.*)`)

// Sizes are the sizes of values by their names, as ExpandedSize estimates them.
type Sizes map[string]int

// Measure returns the sizes of the variables in a text in the format of .env, or refuses it. lookup has the
// variables from elsewhere.
func Measure(text string, lookup Lookup) (Sizes, error) {
	entries := assignment.FindAllStringSubmatchIndex(text, -1)
	entries = slices.DeleteFunc(entries, func(at []int) bool { return at[2] < 0 }) // comments
	if len(entries) > maxVariables {
		return nil, fmt.Errorf("has %d variables, must be at most %d: check that it is the right file", len(entries), maxVariables)
	}

	sizes := Sizes{}
	sizeOf := func(name string) int {
		value, _ := lookup(name)
		return max(len(value), sizes[name])
	}
	total := 0
	for _, at := range entries {
		size, err := valueSize(text[at[4]:at[5]], sizeOf)
		total += size
		if err == nil && total > textfile.MaxSize {
			err = fmt.Errorf("leads to more than %d MiB when variables are replaced: repeat less", textfile.MaxSize>>20)
		}
		if err != nil {
			return nil, fmt.Errorf("line %d %w", 1+strings.Count(text[:at[0]], "\n"), err)
		}
		sizes[text[at[2]:at[3]]] = size
	}
	return sizes, nil
}

// valueSize is ExpandedSize for a value in .env, where single quotes keep variables as they are.
func valueSize(value string, sizeOf func(variable string) int) (int, error) {
	if strings.HasPrefix(value, "'") {
		return len(value), nil
	}
	return ExpandedSize(value, sizeOf)
}
