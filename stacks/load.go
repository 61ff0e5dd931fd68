package stacks

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/agext/levenshtein"
	"go.yaml.in/yaml/v3"

	"devctl/api/facts"
	"devctl/internal/base/suggest"
	"devctl/internal/base/textfile"
	"devctl/internal/base/version"
	"devctl/internal/base/yamledit"
)

// pulumiKeys are the keys next to config that Pulumi stores in a stack file.
var pulumiKeys = []string{"secretsprovider", "encryptedkey", "encryptionsalt"}

// environmentKey is the key next to config with which Pulumi ESC adds settings and credentials.
const environmentKey = "environment"

// Parse reads the spec of a stack. file is only the name in error messages. Every error is a *SpecError with all
// problems.
func Parse(file string, data []byte, stack string) (*Spec, error) {
	data, err := textfile.Decode(data)
	if err != nil {
		return nil, newSpecError([]Problem{{File: file, Message: err.Error()}})
	}

	spec := defaults()
	spec.Stack = stack
	spec.source = source{file: file, positions: map[string]position{}}
	l := loader{spec: &spec, keys: map[string]key{}, unsound: map[string]bool{}}
	for _, k := range keys() {
		l.keys[k.path] = k
	}

	if err := CheckStackName(stack); err != nil {
		l.problems = append(l.problems, Problem{File: file, Value: shorten(stack), Message: err.Error()})
	}
	if root := l.document(data); root != nil && l.knowsFormat(root) {
		l.file(root)
		spec.fillIn()
		l.validate()
	}

	if len(l.problems) > 0 {
		return nil, newSpecError(l.problems)
	}
	if len(spec.Apps) > 0 {
		spec.forApps = textForApps(data, l.keys)
	}
	return &spec, nil
}

// loader fills a spec from YAML nodes and collects problems.
type loader struct {
	spec     *Spec
	keys     map[string]key
	problems []Problem
	// unsound are the paths of invalid values. Checks that depend on them are skipped, because their result would be
	// meaningless.
	unsound map[string]bool
}

// document returns the content of the only YAML document in data. If there is not exactly one, it reports a problem and
// returns nil.
func (l *loader) document(data []byte) *yaml.Node {
	report := func(line int, message string) {
		l.problems = append(l.problems, Problem{File: l.spec.source.file, Line: line, Message: message})
	}

	documents, err := textfile.ParseYAML(data)
	if len(documents) == 1 {
		err = new(textfile.Budget).AddYAML(documents[0])
	}

	switch {
	case err != nil:
		l.problems = append(l.problems, SyntaxProblem(l.spec.source.file, err))
	case len(documents) == 0:
		report(1, "is empty, must be a mapping with the key config")
	case len(documents) > 1:
		report(documents[1].Line, "is a second YAML document, must be the only one")
	default:
		return documents[0].Content[0]
	}
	return nil
}

// knowsFormat reports whether this devctl can read the file's format. If not, it adds a problem. Other problems would mislead.
func (l *loader) knowsFormat(root *yaml.Node) bool {
	var found int
	n := valueOf(valueOf(root, "config"), formatKey)
	if n.Decode(&found) != nil || found <= version.SpecFormat {
		return true
	}
	l.report(n, formatKey, n.Value, fmt.Sprintf("is %d, but devctl %s only reads formats up to %d: use a newer devctl", found, version.Version, version.SpecFormat))
	return false
}

// valueOf returns the value of a key in a mapping, or an empty node.
func valueOf(n *yaml.Node, key string) *yaml.Node {
	n = resolve(n)
	if i := yamledit.Index(n, key); n.Kind == yaml.MappingNode && i >= 0 {
		return n.Content[i+1]
	}
	return &yaml.Node{}
}

// file reads the top level of a stack file: Pulumi's own keys and config.
func (l *loader) file(root *yaml.Node) {
	const want = "a mapping with the key config"
	if root = resolve(root); root.Kind != yaml.MappingNode {
		l.mustBe(root, "", want)
		return
	}
	l.spec.source.positions[""] = position{root.Line, root.Column}

	known := append([]string{"config", environmentKey}, pulumiKeys...)
	config := false
	l.eachKey(root, "", want, func(name, value *yaml.Node) {
		switch {
		case name.Value == "config":
			config = true
			l.spec.source.positions[""] = position{name.Line, name.Column}
			l.config(value)
		case name.Value == environmentKey:
			l.noteProviderKey(name, value)
		case !slices.Contains(known, name.Value):
			message := "unknown key in a stack file" + hint(name.Value, known)
			if strings.HasPrefix(name.Value, namespace) {
				message = "is at the top of the file, must be under config"
			}
			l.report(name, name.Value, name.Value, message)
		}
	})

	if !config {
		l.report(root, "config", "", "is missing, must be a mapping with at least the key devctl:provider")
	}
}

// config reads the devctl: keys in config. Of other namespaces, it only notes the keys of the clouds' providers.
func (l *loader) config(n *yaml.Node) {
	const want = "a mapping with at least the key devctl:provider"
	if n = resolve(n); n.Kind != yaml.MappingNode {
		l.mustBe(n, "config", want)
		return
	}

	l.eachKey(n, "", want, func(name, value *yaml.Node) {
		space, rest, found := strings.Cut(name.Value, ":")
		switch _, known := l.keys[name.Value]; {
		case known && strings.Contains(rest, "."): // it would replace the nested key silently
			l.report(name, name.Value, name.Value, "has a dot, must be written as nested keys")
		case known:
			l.key(name.Value, name, value)
		case !found:
			l.report(name, name.Value, name.Value, "has no namespace"+hint(namespace+name.Value, l.children("")))
		case space+":" == namespace || levenshtein.Distance(strings.TrimSpace(space), "devctl", nil) <= 2:
			l.report(name, name.Value, name.Value, "unknown devctl key"+hint(namespace+rest, l.children("")))
		case slices.Contains(facts.Names(), space):
			l.noteProviderKey(name, value)
		}
	})

	for _, k := range keys() {
		if in, _ := parent(k.path); in == "" && k.required && k.provider == "" && !l.spec.source.has(k.path) {
			l.report(n, k.path, "", "is missing, must be "+k.want)
		}
	}
}

// key reads the value of a known key, including nested keys.
func (l *loader) key(path string, name, n *yaml.Node) {
	k := l.keys[path]
	if k.field != nil {
		l.spec.source.positions[path] = position{n.Line, n.Column}
		l.value(k, n)
		return
	}
	l.spec.source.positions[path] = position{name.Line, name.Column}
	l.eachKey(n, path, k.want, func(name, value *yaml.Node) {
		full := child(path, name.Value)
		if _, known := l.keys[full]; known && !strings.Contains(name.Value, ".") {
			l.key(full, name, value)
			return
		}
		l.report(name, full, name.Value, fmt.Sprintf("unknown key in %s", path)+hint(name.Value, l.children(path)))
	})
}

// value reads a value into its field.
func (l *loader) value(k key, n *yaml.Node) {
	n = resolve(n)
	switch field := k.field(l.spec).(type) {
	case *bool:
		if n.Tag != "!!bool" || n.Decode(field) != nil {
			l.mustBe(n, k.path, k.want)
		}
	case *int:
		l.number(k, n, field)
	case *string:
		l.text(k, n, k.path, field)
	case *PortCIDRs:
		*field = l.portCIDRs(k, n)
	case *Tags:
		*field = l.tags(k, n)
	case *Servers:
		*field = l.servers(k, n)

	case *Size:
		var size Size
		if n.Kind != yaml.ScalarNode || size.UnmarshalText([]byte(n.Value)) != nil || size < Size(k.min) || k.wholeGiB && size%GiB != 0 {
			l.mustBe(n, k.path, k.want)
			return
		}
		*field = size

	case *Duration:
		var length Duration
		unreadable := n.Kind != yaml.ScalarNode || length.UnmarshalText([]byte(n.Value)) != nil
		if unreadable || length < Duration(k.min) || k.max > 0 && length > Duration(k.max) {
			l.mustBe(n, k.path, k.want)
			return
		}
		*field = length

	case *[]string:
		if n.Kind != yaml.SequenceNode || len(n.Content) < k.min {
			l.mustBe(n, k.path, k.want)
			return
		}
		items := make([]string, len(n.Content))
		for i, item := range n.Content {
			path := fmt.Sprintf("%s[%d]", k.path, i)
			l.spec.source.positions[path] = position{item.Line, item.Column}
			if !l.text(k, resolve(item), path, &items[i]) {
				l.unsound[k.path] = true
			}
		}
		*field = items

	default:
		l.items(k, n)
	}
}

func (l *loader) number(k key, n *yaml.Node, field *int) {
	var number int
	switch {
	case n.Kind == yaml.ScalarNode && n.Tag == "!!str" && wholeNumber.MatchString(n.Value):
		l.mustBe(n, k.path, "a number: write it without quotes")
	case n.Kind != yaml.ScalarNode || n.Tag != "!!int" || n.Decode(&number) != nil,
		number < k.min, k.max > 0 && number > k.max, k.odd && number%2 == 0:
		l.mustBe(n, k.path, k.want)
	default:
		*field = number
	}
}

var wholeNumber = regexp.MustCompile(`^[0-9]+$`)

// text reads a string, which may be in a list. It reports whether the string is valid.
func (l *loader) text(k key, n *yaml.Node, path string, field *string) bool {
	wrong := func(message string) bool {
		l.report(n, path, n.Value, message)
		return false
	}
	switch {
	case n.Kind == yaml.ScalarNode && n.Tag != "!!str" && n.Tag != "!!null" && len(k.enum) == 0:
		return wrong(fmt.Sprintf("is %s, must be a string: write it in quotes", describe(n)))
	case n.Kind != yaml.ScalarNode || n.Tag != "!!str":
		return wrong(fmt.Sprintf("is %s, must be %s", describe(n), k.want))
	}

	if k.check != nil {
		if message := k.check(n.Value); message != "" {
			return wrong(fmt.Sprintf("is %s, %s", describe(n), message))
		}
	}

	if len(k.enum) > 0 && !slices.Contains(k.enum, n.Value) || !regexp.MustCompile(k.pattern).MatchString(n.Value) {
		return wrong(fmt.Sprintf("is %s, must be %s", describe(n), k.want))
	}
	*field = n.Value
	return true
}

// eachKey calls visit for each key of a mapping. It reports a problem for values that are not mappings, complex keys
// and duplicate keys.
func (l *loader) eachKey(n *yaml.Node, path, want string, visit func(name, value *yaml.Node)) {
	n = resolve(n)
	if n.Kind != yaml.MappingNode {
		l.mustBe(n, path, want)
		return
	}
	seen := map[string]int{}
	for i := 0; i+1 < len(n.Content); i += 2 {
		name := resolve(n.Content[i])
		if name.Kind != yaml.ScalarNode {
			l.report(name, path, "", fmt.Sprintf("has %s as a key, must be %s", describe(name), want))
			continue
		}
		if line, found := seen[name.Value]; found {
			l.report(name, child(path, name.Value), name.Value, fmt.Sprintf("is given twice, first in line %d: keep one of them", line))
			continue
		}
		seen[name.Value] = name.Line
		visit(name, n.Content[i+1])
	}
}

func (l *loader) report(n *yaml.Node, path, value, message string) {
	l.unsound[path] = true
	l.problems = append(l.problems, Problem{File: l.spec.source.file, Line: n.Line, Column: n.Column, Path: path, Value: shorten(value), Message: message})
}

// mustBe reports a value that is not the wanted one.
func (l *loader) mustBe(n *yaml.Node, path, want string) {
	l.report(n, path, n.Value, fmt.Sprintf("is %s, must be %s", describe(n), want))
}

// children returns the names of the keys in a mapping, in the order of the table.
func (l *loader) children(mapping string) []string {
	var names []string
	for _, k := range keys() {
		if in, name := parent(k.path); in == mapping {
			names = append(names, name)
		}
	}
	return names
}

// hint returns the end of a message about an unknown name.
func hint(name string, valid []string) string {
	if near := suggest.Nearest(name, valid); near != "" {
		return fmt.Sprintf(": did you mean %s?", near)
	}
	if len(valid) == 0 {
		return ", which has no keys"
	}
	return "; valid: " + strings.Join(valid, ", ")
}

// resolve returns the target of an alias, and any other node unchanged.
func resolve(n *yaml.Node) *yaml.Node { return cmp.Or(n.Alias, n) }

// describe returns a description of a node that fits after "is".
func describe(n *yaml.Node) string {
	switch {
	case n.Kind == yaml.MappingNode:
		return "a mapping"
	case n.Kind == yaml.SequenceNode && len(n.Content) == 0:
		return "an empty list"
	case n.Kind == yaml.SequenceNode:
		return "a list"
	case n.Tag == "!!null":
		return "empty"
	case n.Tag == "!!str":
		return strconv.Quote(shorten(n.Value))
	default:
		return shorten(n.Value)
	}
}

// shorten shortens a value in an error message. This also hides most of a private key that was pasted instead of a
// public one.
func shorten(value string) string {
	const limit = 32
	if runes := []rune(value); len(runes) > limit {
		return string(runes[:limit]) + "…"
	}
	return value
}
