package compose

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/template"
	"go.yaml.in/yaml/v3"

	"devctl/internal/base/textfile"
	"devctl/stacks"
)

// Compose's library expands aliases, variables and extends without a limit, and cannot be stopped. So the reader
// first estimates what the files expand to.

// Limits far above real files.
const (
	maxFiles     = 1000   // in one project
	maxDefaults  = 1000   // in one value
	maxNesting   = 20     // of defaults
	maxVariables = 10_000 // in one file
)

// inText matches an escaped dollar sign, a variable with the operator of its default, or a closing brace.
var inText = regexp.MustCompile(`\$\$|\$\{?(\w+)(:?[-+?])?|\}`)

// expandedSize returns at least the size of a text after its variables are replaced. A variable with a default also
// counts the rest of its line, which the library reads again.
func expandedSize(text string, sizeOf func(variable string) int) (int, error) {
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

// expandPath replaces the variables in a text that names another file, so that the limits apply to that file too.
// Compose's library reports a text that is wrong, or too long for a path.
func (l *reader) expandPath(n *yaml.Node) {
	if size, err := expandedSize(n.Value, func(name string) int { return len(l.env[name]) }); err != nil || size > maxPath {
		return
	}
	if text, err := template.SubstituteWithOptions(n.Value, l.env.Resolve, template.WithoutLogging); err == nil {
		n.Value = text
	}
}

// assignment matches a comment, or a name and its value in the format of .env.
var assignment = regexp.MustCompile(`#.*|([\pL\pN_.\[\]-]+)[^\S\n]*[=:][^\S\n]*` +
	`('(?s:\\.|[^'\\])*'|"(?s:\\.|[^"\\])*"|.*)`)

// variableSizes are the sizes of values by their names, as expandedSize estimates them.
type variableSizes map[string]int

// measureVariables returns the sizes of the variables in a text in the format of .env, or refuses it. lookup has the
// variables from elsewhere.
func measureVariables(text string, lookup func(string) (string, bool)) (variableSizes, error) {
	entries := assignment.FindAllStringSubmatchIndex(text, -1)
	entries = slices.DeleteFunc(entries, func(at []int) bool { return at[2] < 0 }) // comments
	if len(entries) > maxVariables {
		return nil, fmt.Errorf("has %d variables, must be at most %d: check that it is the right file", len(entries), maxVariables)
	}

	sizes := variableSizes{}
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

// valueSize is expandedSize for a value in .env, where single quotes keep variables as they are.
func valueSize(value string, sizeOf func(variable string) int) (int, error) {
	if strings.HasPrefix(value, "'") {
		return len(value), nil
	}
	return expandedSize(value, sizeOf)
}

// measureFile is measureVariables for a file. Compose's library reports one that cannot be read.
func (l *reader) measureFile(file string) (variableSizes, error) {
	text, _ := textfile.HeadOf(file)
	text, err := textfile.Decode(text)
	if errors.Is(err, textfile.ErrLarge) {
		return nil, err
	}
	return measureVariables(string(text), l.env.Resolve)
}

// withinLimits reports whether the project's Compose files expand to an acceptable size. If not, it adds a problem.
func (l *reader) withinLimits() bool {
	if count := len(l.documents); count > maxFiles {
		message := fmt.Sprintf("is one of %d Compose files in a project, must be at most %d: merge some", count, maxFiles)
		l.add(stacks.Problem{File: l.documents[0].file, Message: message})
		return false
	}

	included, ok := l.includedSizes()
	if !ok {
		return false
	}
	l.budget.Measure = func(text string) (int, error) {
		return expandedSize(text, func(name string) int { return max(len(l.env[name]), included[name]) })
	}

	for _, d := range l.documents {
		for _, n := range d.all {
			if !l.spend(d, n) {
				return false
			}
		}
	}
	return !slices.ContainsFunc(l.documents, func(d document) bool { return !l.spendBases(d) })
}

// includedSizes returns the sizes of the variables that Compose's library reads for included files.
func (l *reader) includedSizes() (all variableSizes, ok bool) {
	all = variableSizes{}
	for _, d := range l.documents {
		for _, item := range valueAt(d.root, "include").Content {
			for _, file := range d.envFilesOf(item) {
				sizes, err := l.measureFile(file)
				if err != nil {
					l.add(stacks.Problem{File: file, Message: err.Error()})
					return nil, false
				}
				for name, size := range sizes {
					all[name] = max(all[name], size)
				}
			}
		}
	}
	return all, true
}

// spend adds a part of a document to the budget, and reports whether it fits.
func (l *reader) spend(d document, n *yaml.Node) bool {
	err := l.budget.AddYAML(n)
	if err != nil {
		l.add(stacks.SyntaxProblem(d.file, err))
	}
	return err == nil
}

// spendBases counts each service once more for each service of a document that extends it.
func (l *reader) spendBases(d document) bool {
	for _, service := range valueAt(d.root, "services").Content {
		seen := map[*yaml.Node]bool{} // the library reports a circle
		for in := d; !seen[service]; {
			seen[service] = true
			other, name, found := l.baseOf(in, service)
			if !found {
				break
			}

			in = other
			service = valueAt(in.root, "services", name)
			if !l.spend(in, service) {
				return false
			}
		}
	}
	return true
}

// envFilesWithinLimits is withinLimits for the env_file of the services. A file counts once for each service.
func (l *reader) envFilesWithinLimits() bool {
	for _, name := range slices.Sorted(maps.Keys(l.written)) {
		for _, file := range l.written[name].EnvFiles {
			sizes, err := l.measureFile(file.Path)
			if err != nil {
				l.add(stacks.Problem{File: file.Path, Message: err.Error()})
				return false
			}

			for variable, size := range sizes {
				if err := l.budget.Add(2, len(variable)+size); err != nil {
					l.report("services."+name+".env_file", "%s", err)
					return false
				}
			}
		}
	}
	return true
}
