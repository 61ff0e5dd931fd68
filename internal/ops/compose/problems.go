package compose

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"devctl/internal/base/lists"
	"devctl/internal/base/textfile"
	"devctl/internal/ops/variables"
	"devctl/stacks"
)

// document is one Compose file.
type document struct {
	file     string
	root     *yaml.Node   // of its first YAML document
	all      []*yaml.Node // its YAML documents
	included bool         // another file includes it
	base     bool         // only extends names it, so its services are not those of the stack
}

// resolve returns the path of a file that the document names.
func (d document) resolve(name string) string {
	if filepath.IsAbs(name) {
		return filepath.Clean(name)
	}
	return filepath.Join(filepath.Dir(d.file), name)
}

// err returns the problems, in the order of the files.
func (l *reader) err() error {
	wrong := &stacks.SpecError{Next: cmp.Or(l.next, "devctl docs compose lists the supported keys")}
	for _, p := range slices.Compact(inOrder(slices.Concat(l.suspects, l.problems))) {
		if slices.Contains(l.notes, p) {
			wrong.Notes = append(wrong.Notes, p)
		} else {
			wrong.Problems = append(wrong.Problems, p)
		}
	}
	return wrong
}

func inOrder(all []stacks.Problem) []stacks.Problem {
	slices.SortStableFunc(all, func(a, b stacks.Problem) int {
		return cmp.Or(cmp.Compare(a.File, b.File), cmp.Compare(a.Line, b.Line), cmp.Compare(a.Column, b.Column))
	})
	return all
}

// maxServices is the limit of one file. The time that Compose's library needs grows with its square.
const maxServices = 500

// read parses a file for the positions of its keys, and then the files that it includes or extends.
func (l *reader) read(d document, content []byte) {
	content, err := textfile.Decode(content)
	if err != nil {
		l.add(stacks.Problem{File: d.file, Message: err.Error()})
		return
	}

	d.all, err = textfile.ParseYAML(content)
	if err != nil {
		l.problems = append(l.problems, stacks.SyntaxProblem(d.file, err))
		return
	}
	if len(d.all) == 0 {
		l.problems = append(l.problems, stacks.Problem{File: d.file, Message: "is empty, must be a mapping with the key services"})
		return
	}

	d.root = d.all[0].Content[0]
	l.documents = append(l.documents, d)

	if n := len(valueAt(d.root, "services").Content) / 2; n > maxServices {
		at, _, _ := find(d.root, []string{"services"})
		l.add(stacks.Problem{File: d.file, Line: at.Line, Column: at.Column, Path: "services",
			Message: fmt.Sprintf("has %d services, must be at most %d: use several stacks", n, maxServices)})
		return
	}

	l.checkKeys(d.file, d.root)
	eachScalar(d.root, func(n *yaml.Node) { l.literal[strings.ReplaceAll(n.Value, "$$", "$")] = true })
	l.noteUses(d.root)

	for _, item := range valueAt(d.root, "include").Content {
		eachScalar(item, l.expandPath)
		if item.Kind == yaml.MappingNode {
			item = valueAt(item, "path")
		}
		eachScalar(item, func(n *yaml.Node) { l.follow(document{file: d.resolve(n.Value), included: true, base: d.base}) })
	}
	for _, service := range valueAt(d.root, "services").Content {
		eachScalar(valueAt(service, "extends"), l.expandPath)
		if file := valueAt(service, "extends", "file").Value; file != "" {
			l.follow(document{file: d.resolve(file), base: true})
		}
	}
}

// follow reads a file that another one names. If it is missing, Compose's library reports that.
func (l *reader) follow(d document) {
	if slices.ContainsFunc(l.documents, func(known document) bool { return known.file == d.file && known.base == d.base }) {
		return
	}
	if content, err := textfile.HeadOf(d.file); err == nil {
		l.read(d, content)
	}
}

// unset notes a variable in a text. On a cloud it is a mistake: a colleague without the .env file would deploy empty passwords.
func (l *reader) unset(text, name string, d variables.Demand) {
	place := l.firstScalar(func(written string) bool { return written == text })
	if l.remote {
		l.vars.Need(variables.Need{Name: name, Demand: d, Place: place, Hint: l.references.hint(text, name)})
		return
	}

	place.Message = fmt.Sprintf("the variable %s is not set, and counts as empty: write ${%[1]s:?} if it is needed", name)
	place.Message += l.references.hint(text, name)
	l.addNote(place)
	l.suspects = append(l.suspects, place)
}

// firstScalar returns the place of the first text in the Compose files that matches, or else the first file.
func (l *reader) firstScalar(matches func(text string) bool) stacks.Problem {
	place := stacks.Problem{File: l.documents[0].file}
	for _, d := range l.documents {
		eachScalar(d.root, func(n *yaml.Node) {
			if place.Line == 0 && matches(n.Value) {
				place = stacks.Problem{File: d.file, Line: n.Line, Column: n.Column}
			}
		})
	}
	return place
}

// add adds a problem, unless it is known.
func (l *reader) add(p stacks.Problem) {
	if !l.reported[p] {
		l.reported[p] = true
		l.problems = append(l.problems, p)
	}
}

// absent notes a key that takes its value from a variable that is not set.
func (l *reader) absent(path string) {
	if name := path[strings.LastIndex(path, ".")+1:]; !l.vars.LeavesOut(name) && !l.vars.Loses(name) {
		l.note(path, "is left out, because the variable is not set on this machine")
	}
}

// inSpec reports whether the spec itself names a file.
func (l *reader) inSpec(file string) bool {
	return slices.ContainsFunc(l.documents, func(d document) bool { return d.file == file && !d.included && !d.base })
}

// refuseMisplaced reports devctl's own key where it would have no effect. path leads to n.
func (l *reader) refuseMisplaced(d document, n *yaml.Node, path []string) {
	for i, child := range n.Content {
		switch {
		case n.Kind != yaml.MappingNode:
			l.refuseMisplaced(d, child, path)
		case i%2 == 1: // a value
		case child.Value == "<<":
			l.refuseMisplaced(d, n.Content[i+1], path)
		case !strings.HasPrefix(child.Value, "x-"): // other extensions may hold anchors for any place
			l.refuseMisplaced(d, n.Content[i+1], append(slices.Clip(path), child.Value))
		case child.Value != extensionKey, len(path) == 0 && l.inSpec(d.file), len(path) == 2 && (path[0] == "services" || path[0] == "secrets" || path[0] == "volumes"):
		case len(path) == 3 && path[0] == "services" && path[2] == "volumes" && isBind(n):
		default:
			l.add(stacks.Problem{File: d.file, Line: child.Line, Column: child.Column, Path: strings.Join(append(slices.Clip(path), extensionKey), "."),
				Message: "has no effect here: write it directly in a service or a secret, or at the top of a file that the spec names"})
		}
	}
}

// isBind reports whether an item of a service's volumes is a bind mount.
func isBind(item *yaml.Node) bool {
	var mount struct{ Type string }
	return item.Decode(&mount) == nil && mount.Type == "bind"
}

// checkKeys reports repeated keys, and keys with a no-break space around them.
func (l *reader) checkKeys(file string, n *yaml.Node) {
	lines := map[string]int{}
	for i, child := range n.Content {
		if n.Kind != yaml.MappingNode || i%2 == 1 {
			l.checkKeys(file, child)
			continue
		}

		refuse := func(message string) {
			l.add(stacks.Problem{File: file, Line: child.Line, Column: child.Column, Path: child.Value, Message: message})
		}
		if line, known := lines[child.Value]; known {
			refuse(fmt.Sprintf("is also in line %d: remove one of the two", line))
			continue
		}
		lines[child.Value] = child.Line
		if child.Style == 0 && strings.TrimSpace(child.Value) != child.Value {
			refuse("has a no-break space: replace it with a normal space")
		}
	}
}

func eachScalar(n *yaml.Node, visit func(*yaml.Node)) {
	if n.Kind == yaml.ScalarNode {
		visit(n)
	}
	for _, child := range n.Content {
		eachScalar(child, visit)
	}
}

// report adds a problem with the key at path, for example services.web.ports.
func (l *reader) report(path, format string, args ...any) {
	l.add(l.at(path, fmt.Sprintf(format, args...)))
}

// note says in a few words how devctl adapts the key at path.
func (l *reader) note(path, format string, args ...any) {
	l.addNote(l.at(path, fmt.Sprintf(format, args...)))
}

func (l *reader) addNote(n stacks.Problem) {
	if !l.reported[n] {
		l.reported[n] = true
		l.notes = append(l.notes, n)
	}
}

// warn adds a warning, unless it is known.
func (l *reader) warn(w stacks.Problem) {
	if !l.reported[w] {
		l.reported[w] = true
		l.warnings = append(l.warnings, w)
	}
}

// at gives a message the place of a key.
func (l *reader) at(path, message string) stacks.Problem {
	place, depth := document{file: l.documents[0].file, root: &yaml.Node{}}, 0
	for _, d := range l.documents {
		if at, found := l.locate(d, l.keysInFiles(path), nil); found > depth && !d.base {
			place, depth = at, found
		}
	}
	path = strings.TrimSuffix(strings.ReplaceAll(strings.Join(l.keysInFiles(path), "."), ".[]", ""), ".")
	return stacks.Problem{File: place.file, Line: place.root.Line, Column: place.root.Column, Path: path, Message: message}
}

// locate is find that continues in the service that a service extends. seen are the services that led here.
func (l *reader) locate(d document, keys []string, seen []*yaml.Node) (place document, depth int) {
	place.file = d.file
	place.root, _, depth = find(d.root, keys)
	if len(keys) < 3 {
		return place, depth
	}

	service := valueAt(d.root, keys[0], keys[1])
	other, base, found := l.baseOf(d, service)
	if !found || slices.Contains(seen, service) {
		return place, depth
	}
	if at, found := l.locate(other, append([]string{keys[0], base}, keys[2:]...), append(seen, service)); found > depth {
		return at, found
	}
	return place, depth
}

// baseOf returns the name of the service that a service of a document extends, and the document that has it.
func (l *reader) baseOf(d document, service *yaml.Node) (in document, name string, found bool) {
	extends := valueAt(service, "extends")
	name = cmp.Or(valueAt(extends, "service").Value, extends.Value)
	if name == "" {
		return in, "", false
	}

	file := d.resolve(cmp.Or(valueAt(extends, "file").Value, filepath.Base(d.file)))
	in, found = lists.Find(l.documents, func(d document) bool { return d.file == file })
	return in, name, found
}

// valueAt returns the value behind the keys, or an empty node.
func valueAt(n *yaml.Node, keys ...string) *yaml.Node {
	if _, value, depth := find(n, keys); depth == len(keys) {
		return value
	}
	return &yaml.Node{}
}

// find follows the keys as far as they exist. It returns the last key, its value, and how many keys were found.
func find(n *yaml.Node, keys []string) (at, value *yaml.Node, depth int) {
	at = n
	for _, key := range keys {
		n = cmp.Or(n.Alias, n)
		if n.Kind != yaml.MappingNode {
			break
		}
		name, found := lookUp(n, key, map[*yaml.Node]bool{})
		if name == nil {
			break
		}
		at, n, depth = name, found, depth+1
	}
	return at, n, depth
}

// lookUp returns a key of a mapping and its value, also from the mappings that it merges with <<.
func lookUp(n *yaml.Node, key string, seen map[*yaml.Node]bool) (name, value *yaml.Node) {
	if n = cmp.Or(n.Alias, n); seen[n] {
		return nil, nil
	}
	seen[n] = true
	var merged []*yaml.Node
	for i, child := range n.Content {
		switch {
		case n.Kind == yaml.SequenceNode:
			merged = append(merged, child)
		case i%2 == 0 && child.Value == key:
			return child, n.Content[i+1]
		case i%2 == 0 && child.Value == "<<":
			merged = append(merged, n.Content[i+1])
		}
	}
	for _, other := range merged {
		if name, value = lookUp(other, key, seen); name != nil {
			break
		}
	}
	return name, value
}
