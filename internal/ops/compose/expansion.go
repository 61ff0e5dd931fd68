package compose

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/compose-spec/compose-go/v2/template"
	"go.yaml.in/yaml/v3"

	"devctl/internal/base/textfile"
	"devctl/internal/ops/variables"
	"devctl/stacks"
)

// Compose's library expands aliases, variables and extends without a limit, and cannot be stopped. So the reader
// first estimates what the files expand to.

// maxFiles is the limit of one project, far above real ones.
const maxFiles = 1000

// expandPath replaces the variables in a text that names another file, so that the limits apply to that file too.
// Compose's library reports a text that is wrong, or too long for a path.
func (l *reader) expandPath(n *yaml.Node) {
	if size, err := variables.ExpandedSize(n.Value, func(name string) int { return len(l.env[name]) }); err != nil || size > maxPath {
		return
	}
	if text, err := template.SubstituteWithOptions(n.Value, l.env.Resolve, template.WithoutLogging); err == nil {
		n.Value = text
	}
}

// measureFile is variables.Measure for a file. Compose's library reports one that cannot be read.
func (l *reader) measureFile(file string) (variables.Sizes, error) {
	text, _ := textfile.HeadOf(file)
	text, err := textfile.Decode(text)
	if errors.Is(err, textfile.ErrLarge) {
		return nil, err
	}
	return variables.Measure(string(text), l.env.Resolve)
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
		return variables.ExpandedSize(text, func(name string) int { return max(len(l.env[name]), included[name]) })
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
func (l *reader) includedSizes() (all variables.Sizes, ok bool) {
	all = variables.Sizes{}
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
