package engine

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/pulumi/pulumi/sdk/v3/go/common/apitype"
	"github.com/pulumi/pulumi/sdk/v3/go/common/resource"

	"devctl/internal/base/lists"
)

// diff returns how a step changes the inputs of its resource.
func diff(m apitype.StepEventMetadata) []PropertyChange {
	var before, after map[string]any
	if m.Old != nil {
		before = m.Old.Inputs
	}
	if m.New != nil {
		after = m.New.Inputs
	}
	switch {
	case m.Op == apitype.OpSame:
		return nil
	case m.Old == nil || m.New == nil:
		return compare(before, after)
	}
	changes := detailed(m)
	if len(changes) == 0 {
		changes = compare(before, after)
		for i, c := range changes {
			changes[i].Replaces = slices.Contains(m.Keys, c.Path)
		}
	}
	return changes
}

// detailed returns the differences that the provider names, with their values.
//
// Many lists are sets, and the provider's positions in them are neither those of the inputs nor those of the outputs.
// The elements of lists are therefore compared again, in any order.
func detailed(m apitype.StepEventMetadata) []PropertyChange {
	var changes []PropertyChange
	lists := map[string]bool{} // whether a change of the list replaces the resource
	for name, d := range m.DetailedDiff {
		kind, replaces := strings.CutSuffix(string(d.Kind), "-replace")
		path, err := resource.ParsePropertyPath(name)
		if err != nil {
			changes = append(changes, PropertyChange{Path: name, Kind: kind, Replaces: replaces})
			continue
		}
		if i := slices.IndexFunc(path, isPosition); i >= 0 {
			list := path[:i].String()
			lists[list] = lists[list] || replaces
			continue
		}
		old, value := values(m, path)
		if hasUnknownElement(value) && !strings.HasPrefix(m.Type, "devctl:") { // a cloud's provider then names the whole set
			lists[path.String()] = lists[path.String()] || replaces
			continue
		}
		changes = append(changes, PropertyChange{Path: name, Kind: kind, Replaces: replaces, Old: text(old), New: text(value)})
	}
	for name, replaces := range lists {
		path, _ := resource.ParsePropertyPath(name) // its own text
		old, value := values(m, path)
		found := property(path, old, value)
		if len(found) == 0 && strings.Contains(text(value), hidden) {
			found = []PropertyChange{{Path: name, Kind: ChangeUpdate, Old: hidden, New: hidden}}
		}
		for _, c := range found {
			c.Replaces = replaces
			changes = append(changes, c)
		}
	}
	slices.SortFunc(changes, func(a, b PropertyChange) int { return strings.Compare(a.Path, b.Path) })
	return changes
}

func hasUnknownElement(value any) bool {
	list, _ := value.([]any)
	return slices.Contains(list, any(unknownPlaceholder))
}

func isPosition(step any) bool {
	_, is := step.(int)
	return is
}

// values returns a property before and after a step. If the inputs are the same, the real resource differs from them.
func values(m apitype.StepEventMetadata, path resource.PropertyPath) (old, value any) {
	value, given := lookup(m.New.Inputs, path)
	if !given { // an output, which only a refresh knows
		value, _ = lookup(m.New.Outputs, path)
	}
	old, given = lookup(m.Old.Inputs, path)
	if !given || canonical(old) == canonical(value) && !strings.Contains(text(old), hidden) {
		if real, found := lookup(m.Old.Outputs, path); found {
			return real, value
		}
	}
	return old, value
}

// property returns the differences between two values of a property. Lists have no order, and an empty value is the same
// as none.
func property(path resource.PropertyPath, old, value any) []PropertyChange {
	before, after := canonical(old), canonical(value)
	if before == after {
		return nil
	}
	was, areLists := old.([]any)
	is, isList := value.([]any)
	if areLists && isList {
		return elements(path, was, is)
	}
	one, areMaps := plainMap(old)
	other, isMap := plainMap(value)
	if areMaps && isMap {
		var changes []PropertyChange
		for _, name := range keysOf(one, other) {
			changes = append(changes, property(step(path, name), one[name], other[name])...)
		}
		return changes
	}
	kind := ChangeUpdate
	switch "" {
	case before:
		kind, old = ChangeAdd, nil
	case after:
		kind, value = ChangeDelete, nil
	}
	return []PropertyChange{{Path: path.String(), Kind: kind, Old: text(old), New: text(value)}}
}

func step(path resource.PropertyPath, to any) resource.PropertyPath {
	return append(slices.Clone(path), to)
}

// elements returns the differences between the elements of two lists. It leaves out those that are in both, and pairs
// the others by likeness. Positions are those of the new list, or of the old one for elements that are removed.
func elements(path resource.PropertyPath, old, value []any) []PropertyChange {
	left, paired := slices.Clone(old), make([]any, len(value))
	// The closest pairs come first. Otherwise a new element could take the place of a changed one.
	for _, fits := range []func(a, b any) bool{
		func(a, b any) bool { return canonical(a) == canonical(b) },
		func(a, b any) bool { same, all := common(a, b); return same > 0 && same == all-1 },
		func(a, b any) bool { same, all := common(a, b); return 2*same >= all },
	} {
		for i, element := range value {
			if paired[i] != nil {
				continue
			}
			if j := slices.IndexFunc(left, func(v any) bool { return v != nil && fits(v, element) }); j >= 0 {
				paired[i], left[j] = left[j], nil
			}
		}
	}
	var changes []PropertyChange
	for i, element := range value {
		changes = append(changes, property(step(path, i), paired[i], element)...)
	}
	for i, element := range left {
		changes = append(changes, property(step(path, i), element, nil)...)
	}
	return changes
}

// common counts the fields that two elements of a list have in common, and all their fields. Values without fields are alike, but
// not like an object.
func common(a, b any) (same, all int) {
	one, isMap := plainMap(a)
	other, areMaps := plainMap(b)
	if isMap != areMaps {
		return 0, 1
	}
	if !isMap {
		return 0, 0
	}
	for _, name := range keysOf(one, other) {
		before, after := canonical(one[name]), canonical(other[name])
		if before+after != "" {
			all++
		}
		if before == after && before != "" {
			same++
		}
	}
	return same, all
}

// plainMap returns a map without secrets around it.
func plainMap(v any) (map[string]any, bool) {
	m, isMap := v.(map[string]any)
	return m, isMap && m[resource.SigKey] == nil
}

// canonical returns a text that is the same for equal values. The order in lists does not matter, and it is "" for empty
// values.
func canonical(v any) string {
	switch v := masked(v).(type) {
	case nil:
		return ""
	case []any:
		all := lists.Map(v, canonical)
		slices.Sort(all)
		return strings.Join(all, "\n")
	case map[string]any:
		var all []string
		for _, name := range slices.Sorted(maps.Keys(v)) {
			if value := canonical(v[name]); value != "" {
				all = append(all, fmt.Sprintf("%q: %q", name, value))
			}
		}
		return strings.Join(all, "\n")
	default:
		data, err := json.Marshal(v)
		if err != nil || slices.Contains([]string{`""`, "0", "false"}, string(data)) {
			return ""
		}
		return string(data)
	}
}

// keysOf returns the names in both maps, sorted.
func keysOf(a, b map[string]any) []string {
	return slices.DeleteFunc(lists.Keys(a, b), func(name string) bool { return strings.HasPrefix(name, internal) })
}

// compare returns the top-level differences.
func compare(before, after map[string]any) []PropertyChange {
	var changes []PropertyChange
	for _, name := range keysOf(before, after) {
		old, had := before[name]
		value, has := after[name]
		c := PropertyChange{Path: name}
		switch {
		case !had:
			c.Kind, c.New = ChangeAdd, text(value)
		case !has:
			c.Kind, c.Old = ChangeDelete, text(old)
		case text(old) != text(value):
			c.Kind, c.Old, c.New = ChangeUpdate, text(old), text(value)
		default:
			continue
		}
		changes = append(changes, c)
	}
	return changes
}

func lookup(in map[string]any, path resource.PropertyPath) (any, bool) {
	var v any = in
	for _, step := range path {
		switch at := v.(type) {
		case map[string]any:
			key, ok := step.(string)
			if !ok {
				return nil, false
			}
			if v, ok = at[key]; !ok {
				return nil, false
			}
		case []any:
			i, ok := step.(int)
			if !ok || i < 0 || i >= len(at) {
				return nil, false
			}
			v = at[i]
		default:
			return nil, false
		}
	}
	return v, true
}
