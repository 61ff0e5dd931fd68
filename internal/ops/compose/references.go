package compose

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/compose-spec/compose-go/v2/dotenv"
	"github.com/compose-spec/compose-go/v2/template"
	"github.com/compose-spec/compose-go/v2/types"
	"go.yaml.in/yaml/v3"

	"devctl/internal/kinds/postgres/postgreshost"
	"devctl/stacks"
)

// references are the uses of the variables of databases, such as ${DATABASE_URL}. Only the controllers know their
// values, so the deployment keeps the references.
//
// Compose's library does not tell where a text is when it replaces variables. So a first reading puts marks in their
// place, and looks where these end up.
type references struct {
	marking bool     // this is the first reading
	texts   []string // with references, as they are written
	// provided is true for a text if each of its places is the environment of a service with such a database.
	provided map[string]bool
	// misplaced names a service that uses a text in another way.
	misplaced map[string]string
	// marked are the values with marks in the right places, by service and variable.
	marked map[string]map[string]string
	// indirect are the variables of the stack's .env file that have references, with marks.
	indirect types.Mapping
}

// markPattern matches a mark. Its groups are the index of its text, and the variable. A mark is valid in most keys.
var markPattern = regexp.MustCompile(`devctl-reference-(\d+)-([A-Z_]+)-end`)

func mark(text int, variable string) string {
	return fmt.Sprintf("devctl-reference-%d-%s-end", text, variable)
}

// databaseVariables are all that a reference can name.
var databaseVariables = slices.Concat(postgreshost.Offered, serverVariables)

// keyFor returns the key of x-devctl that provides a variable, or "".
func keyFor(variable string) string {
	switch {
	case slices.Contains(postgreshost.Offered, variable):
		return "postgres"
	case slices.Contains(serverVariables, variable):
		return serverKey
	}
	return ""
}

// provides reports whether a service has the database of a mark's variable.
func provides(s types.ServiceConfig, mark string) bool {
	return hasDatabaseOf(s, markPattern.FindStringSubmatch(mark)[2])
}

// hasDatabaseOf reports whether a service has the database that provides a variable.
func hasDatabaseOf(s types.ServiceConfig, variable string) bool {
	keys, _ := s.Extensions[extensionKey].(map[string]any)
	return keys[keyFor(variable)] != nil
}

// withReference returns the lookup for a part of a text. It adds marks if the part starts with an indirect variable, or
// with one of a database that has neither a value nor a default.
func (r *references) withReference(text, part string, lookup template.Mapping) template.Mapping {
	name, hasDefault := firstVariable(part)
	marked, indirect := r.indirect[name]
	if _, set := lookup(name); !indirect && (set || hasDefault || keyFor(name) == "") || !r.marks(text) {
		return lookup
	}
	if !indirect {
		marked = mark(0, name)
	}
	if !slices.Contains(r.texts, text) {
		r.texts = append(r.texts, text)
	}
	marked = markPattern.ReplaceAllString(marked, mark(slices.Index(r.texts, text), "${2}"))
	return func(wanted string) (string, bool) {
		if wanted == name {
			return marked, true
		}
		return lookup(wanted)
	}
}

// marks reports whether this reading puts marks into a text.
func (r *references) marks(text string) bool { return r.marking || r.provided[text] }

// firstVariable returns the variable with which a part of a text starts, or "".
func firstVariable(part string) (name string, hasDefault bool) {
	if match := required.FindStringSubmatch(part); match != nil {
		return match[1], false
	}
	if match := plain.FindStringSubmatch(part); match != nil {
		return match[1] + match[2], false
	}
	first, _ := cutVariable(part)
	if match := alternative.FindStringSubmatch(first); match != nil {
		return match[1], true
	}
	return "", false
}

// lostIn returns a variable of a database that an indirect variable lacks in a text, or "".
func (r *references) lostIn(text, variable string) string {
	if match := markPattern.FindStringSubmatch(r.indirect[variable]); match != nil && !r.marks(text) {
		return match[2]
	}
	return ""
}

// findIndirect reads the stack's .env file again, with marks. before are the variables that come before the file.
func (l *reader) findIndirect(text string, before types.Mapping) {
	withMarks := before.Clone()
	for _, variable := range databaseVariables {
		if _, set := l.env[variable]; !set {
			withMarks[variable] = mark(0, variable)
		}
	}
	values, _ := parseDotEnv(text, nil, l.withAddresses(withMarks.Resolve)) // it was read before
	maps.DeleteFunc(values, func(name, value string) bool {
		_, replaced := before[name]
		return replaced || !markPattern.MatchString(value) || markPattern.ReplaceAllString(value, "") != l.env[name]
	})
	l.references.indirect = values
}

// findReferences does the first reading. The second one reports the mistakes in the files.
func (l *reader) findReferences(read readProject) {
	mentions := func(text string) bool {
		return strings.Contains(text, "$") && slices.ContainsFunc(databaseVariables, func(name string) bool {
			return strings.Contains(text, name)
		})
	}
	if len(l.references.indirect) == 0 && !slices.ContainsFunc(slices.Collect(maps.Keys(l.literal)), mentions) {
		return
	}
	l.references.marking = true
	project, err := read()
	l.references.marking = false
	if err == nil {
		l.references.locate(project)
	}
}

// locate notes where the marks of a project are.
func (r *references) locate(project *types.Project) {
	r.provided = map[string]bool{}
	r.misplaced = map[string]string{}
	r.marked = map[string]map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(project.Services)) {
		s := project.Services[name]
		r.marked[name] = map[string]string{}
		for variable, value := range s.Environment.ToMapping() {
			if kept := withoutForeignMarks(s, value); markPattern.MatchString(kept) {
				r.marked[name][variable] = kept
				s.Environment[variable] = new(withoutOwnMarks(s, value))
			}
		}
		for _, text := range r.textsIn(r.marked[name]) {
			r.provided[text] = true
		}
		for _, text := range r.textsIn(s) {
			r.misplaced[text] = name
		}
	}
	others := []any{project.Configs, project.Secrets, project.Volumes, project.Networks, project.Extensions[extensionKey]}
	for _, text := range slices.AppendSeq(r.textsIn(others), maps.Keys(r.misplaced)) {
		r.provided[text] = false
	}
}

// textsIn returns the texts whose marks are in a part of a project.
func (r *references) textsIn(part any) (texts []string) {
	content, _ := yaml.Marshal(part) // it has come from YAML
	for _, match := range markPattern.FindAllSubmatch(content, -1) {
		if at, err := strconv.Atoi(string(match[1])); err == nil && at < len(r.texts) {
			texts = append(texts, r.texts[at])
		}
	}
	return texts
}

// withoutForeignMarks removes the marks of databases that the service does not have.
func withoutForeignMarks(s types.ServiceConfig, value string) string {
	return removeMarks(value, func(mark string) bool { return !provides(s, mark) })
}

func withoutOwnMarks(s types.ServiceConfig, value string) string {
	return removeMarks(value, func(mark string) bool { return provides(s, mark) })
}

func removeMarks(value string, remove func(mark string) bool) string {
	return markPattern.ReplaceAllStringFunc(value, func(mark string) string {
		if remove(mark) {
			return ""
		}
		return mark
	})
}

// resolve returns a project in which the services have the variables of their env_file, and all marks.
func (r *references) resolve(project *types.Project) (*types.Project, error) {
	for name, s := range project.Services {
		for variable, value := range r.marked[name] {
			s.Environment[variable] = &value
		}
		for variable, marked := range r.indirect { // as in `environment: [NAME]`
			if value := s.Environment[variable]; value != nil && *value == withoutOwnMarks(s, marked) {
				s.Environment[variable] = &marked
			}
		}
	}

	resolved, err := project.WithServicesEnvironmentResolved(true)
	if err != nil {
		return nil, err
	}

	withMarks := *project
	withMarks.Environment = r.indirect.Clone().Merge(project.Environment)
	for _, variable := range databaseVariables {
		withMarks.Environment.Merge(types.Mapping{variable: mark(0, variable)})
	}
	marked, err := withMarks.WithServicesEnvironmentResolved(true)
	if err != nil {
		return nil, err
	}

	for name, s := range resolved.Services {
		for variable, value := range s.Environment.ToMapping() {
			// In an env_file, a mark only replaces an empty text. Otherwise the file has a value or a default.
			if other := marked.Services[name].Environment[variable]; other != nil && withoutOwnMarks(s, *other) == value {
				s.Environment[variable] = other
			}
		}
	}
	return resolved, nil
}

// keepingDefaults returns a lookup without marks for the variables to which an env_file gives a default.
func keepingDefaults(text string, lookup dotenv.LookupFn) dotenv.LookupFn {
	return func(name string) (string, bool) {
		value, set := lookup(name)
		if value != mark(0, name) {
			return value, set
		}
		if strings.Contains(text, "${"+name+":-") || strings.Contains(text, "${"+name+"-") {
			return "", false
		}
		return value, set
	}
}

// hint says where a variable of a database works, after a text has used it elsewhere. For other variables it is "".
func (r *references) hint(text, variable string) string {
	if keyFor(variable) == "" {
		return ""
	}
	hint := fmt.Sprintf("; %s.%s only provides it under a service's environment", extensionKey, keyFor(variable))
	if service := r.misplaced[text]; service != "" {
		hint += ", but " + service + " lacks that key or uses it elsewhere"
	}
	return hint
}

// withReferences returns a value with marks as it is in the deployment. The texts between them are hidden, unless the
// Compose file has the whole value.
func (l *reader) withReferences(service, name, value string) string {
	asReference := func(marked string) string { return markPattern.ReplaceAllString(marked, "$${$2}") }
	keep := l.vault.Hide
	if written := asReference(value); l.literal[written] || l.literal[name+"="+written] {
		keep = l.vault.show
	}
	var out strings.Builder
	marks := markPattern.FindAllString(value, -1)
	for i, between := range markPattern.Split(value, -1) {
		if between != "" {
			out.WriteString(keep(service, name, between))
		}
		if i < len(marks) {
			out.WriteString(asReference(marks[i]))
		}
	}
	return out.String()
}

// refuseOwnURL reports a service that replaces the URL of its database. It may extend it. A source that several services
// share is reported once.
func (l *reader) refuseOwnURL(path string, s types.ServiceConfig, variable string) {
	if value, own := s.Environment[variable]; !own || value != nil && markPattern.MatchString(*value) {
		return
	}

	conflict := fmt.Sprintf("has %s, which %s.%s provides too: ", variable, extensionKey, keyFor(variable))
	value, inEnvironment := l.written[s.Name].Environment[variable]
	if inEnvironment && value == nil && l.vars.HasSecret(variable) {
		l.add(stacks.Problem{File: l.vars.SecretsFile(), Message: conflict + "run " + l.vars.Command("config unset", variable)})
		return
	}

	for _, file := range slices.Backward(l.written[s.Name].EnvFiles) {
		if e, found := l.vars.File(file.Path).Entries[variable]; found && !inEnvironment {
			l.add(stacks.Problem{File: l.vars.Named(file.Path), Line: e.Line, Message: conflict + "remove this line"})
			return
		}
	}
	l.report(path, "sets %s, which the service's environment has too: remove one of the two", variable)
}
