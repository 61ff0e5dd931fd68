package compose

import (
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/dotenv"
	"github.com/compose-spec/compose-go/v2/template"
	"github.com/compose-spec/compose-go/v2/types"

	"devctl/internal/base/textfile"
	"devctl/internal/kinds/services/containers"
	"devctl/internal/ops/variables"
)

// envFormat returns a parser for Compose's library that accepts all encodings.
func envFormat(parse func(text string, earlier map[string]string, lookup dotenv.LookupFn) (map[string]string, error)) dotenv.Parser {
	return func(r io.Reader, file string, into map[string]string, lookup func(string) (string, bool)) error {
		var values map[string]string
		text, err := textfile.Head(r)
		if err == nil {
			text, err = textfile.Decode(text)
		}
		if err == nil {
			values, err = parse(string(text), into, lookup)
		}
		if err != nil {
			return fmt.Errorf("failed to read %s: %w", file, err)
		}
		maps.Copy(into, values)
		return nil
	}
}

func parseDotEnv(text string, earlier map[string]string, lookup dotenv.LookupFn) (map[string]string, error) {
	return variables.Evaluate(text, earlier, keepingDefaults(text, lookup))
}

// parseRaw takes values as they are, with quotes and dollar signs. Docker's kvfile would refuse lines above 64 KiB, and
// print secrets in its errors.
func parseRaw(text string, _ map[string]string, lookup dotenv.LookupFn) (map[string]string, error) {
	values := map[string]string{}
	for line := range strings.Lines(text) {
		name, value, set := strings.Cut(strings.TrimRight(line, "\r\n"), "=")
		if name = strings.TrimSpace(name); !set {
			value, set = lookup(name)
		}
		if set && !strings.HasPrefix(name, "#") {
			values[name] = value
		}
	}
	return values, nil
}

// plain matches a variable without a default.
var plain = regexp.MustCompile(`^\$(?:([A-Za-z_][A-Za-z0-9_]*)|\{([A-Za-z_][A-Za-z0-9_]*)\})`)

// alternative matches a variable with a text for the case that it is missing (-) or present (+). With the colon, an empty one is missing.
var alternative = regexp.MustCompile(`^\$\{(\w+)(:?)([-+])(.*)\}$`)

// substitute replaces the variables in a text. It reports those that have neither a value nor a default.
func (l *reader) substitute(text string, lookup template.Mapping) (string, error) {
	lookup = l.withAddresses(lookup)

	var fallbacks []fallback
	var replace template.ReplacementFunc
	all := func(text string) (string, error) {
		return template.SubstituteWithOptions(text, lookup, template.WithoutLogging, template.WithReplacementFunction(replace))
	}
	replace = func(part string, lookup template.Mapping, cfg *template.Config) (string, error) {
		lookup = l.references.withReference(text, part, lookup)
		lookup = l.checkVariable(text, part, lookup)

		first, rest := cutVariable(part) // after a variable with a default, part reaches to the last brace of the text
		if match := alternative.FindStringSubmatch(first); match != nil {
			value, set := lookup(match[1])
			if present := set && (value != "" || match[2] == ""); present == (match[3] == "+") {
				if !present && !l.references.marking {
					fallbacks = append(fallbacks, fallback{variable: match[1], text: match[4]})
				}

				// The library replaces it without this function, which notes missing variables and marks references.
				outer := len(fallbacks)
				chosen, _ := all(match[4])
				for i := outer; i < len(fallbacks) && !present && variables.NamesSecret(match[1]); i++ {
					fallbacks[i].ofSecret = true
				}
				if markPattern.MatchString(chosen) {
					rest, err := all(rest)
					return chosen + rest, err
				}
			}
		}

		value, err := template.DefaultReplacementFunc(first, lookup, cfg)
		if err != nil {
			return "", err
		}
		rest, err = all(rest)
		return value + rest, err
	}

	result, err := all(text)
	if result != strings.ReplaceAll(text, "$$", "$") {
		l.computed[result] = true
	}
	for _, f := range fallbacks {
		f.result = result
		l.noteFallback(f)
	}
	return result, err
}

// checkVariable notes if the variable at the start of a part of a text is missing. The lookup that it returns then has a
// value with which the reading can continue.
func (l *reader) checkVariable(text, part string, lookup template.Mapping) template.Mapping {
	name, _ := firstVariable(part)
	value, _ := lookup(name)
	if d, missing := l.isMissing(part, lookup); missing {
		if l.remote && !l.references.marking {
			l.unset(text, name, d)
		}
		if l.remote || l.vault.partial() {
			return types.Mapping{name: l.replacementFor(name)}.Resolve
		}
	}

	isPlain := plain.MatchString(part)
	if _, set := lookup(name); isPlain && !set && !l.remote {
		l.lacks = true
		l.unset(text, name, variables.Expected)
	}
	if lost := l.references.lostIn(text, name); isPlain && lost != "" {
		l.unset(text, lost, variables.Expected)
	}
	if value == "" && !l.references.marking && !takesFallback(part, lookup) && l.vars.Loses(name) {
		l.vars.Need(variables.Need{Name: name})
	}
	return lookup
}

// takesFallback reports whether the variable at the start of a text has a fallback, and lacks a value.
func takesFallback(text string, lookup template.Mapping) bool {
	first, _ := cutVariable(text)
	match := alternative.FindStringSubmatch(first)
	if match == nil || match[3] != "-" {
		return false
	}
	value, set := lookup(match[1])
	return !set || value == "" && match[2] == ":"
}

// cutVariable cuts a text after the brace that closes its first variable.
func cutVariable(text string) (first, rest string) {
	open := 0
	for i, r := range text {
		switch r {
		case '{':
			open++
		case '}':
			if open--; open == 0 {
				return text[:i+1], text[i+1:]
			}
		}
	}
	return text, ""
}

// variables translates the environment of a service.
func (l *reader) variables(out *Service, s types.ServiceConfig) {
	path := "services." + s.Name + ".environment"
	texts := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(s.Environment)) {
		value, into := s.Environment[name], out.Environment
		if value != nil && strings.ContainsAny(*value, "\n\r") {
			into, out.Process.Texts = texts, texts
		}
		switch {
		case !containers.VariableName.MatchString(name):
			l.report(path, "has the name %q, must be letters, digits and underscores", name)
		case value == nil && l.remote && l.vault.Partial && l.vault.StackUnknown: // the machine that deploys may set it
			into[name] = l.vault.Hide(s.Name, name, l.standIn(name))
		case value == nil:
			l.absent(path + "." + name)
		case markPattern.MatchString(*value):
			into[name] = l.withReferences(s.Name, name, *value)
			out.Expanded = append(out.Expanded, name)
		case l.public(s.Name, name, *value):
			into[name] = l.vault.show(s.Name, name, *value)
		default:
			into[name] = l.vault.Hide(s.Name, name, *value)
		}
	}
}

// public reports whether a variable's value is written in a Compose file, where everybody can read it. A value from an
// env_file, or from a variable of this machine, may be a password.
func (l *reader) public(service, name, value string) bool {
	// For a name without a value, Compose's library may put in that of this machine.
	literal := l.literal[value] || l.literal[name+"="+value]
	return l.written[service].Environment[name] != nil && literal && !l.computed[value] && !l.computed[name+"="+value]
}
