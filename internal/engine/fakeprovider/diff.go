package fakeprovider

import (
	"slices"

	p "github.com/pulumi/pulumi-go-provider"
	"github.com/pulumi/pulumi/sdk/v3/go/property"

	"devctl/internal/base/lists"
)

// differences are the differences between the desired and the current inputs of a resource, by property path.
type differences map[string]p.PropertyDiff

// diff compares the desired inputs with those of the last update. If the cloud chose an input and the program now sets
// it, it compares with the state.
//
// The inputs may come from the state of the real provider. That provider adds defaults and lists them under
// defaultsKey.
func (r *resourceType) diff(state, old, wanted property.Map) differences {
	was := old.AsMap()
	for name, rule := range r.Inputs {
		if _, given := was[name]; !given && rule.Computed {
			was[name] = state.Get(name)
		}
		if real := state.Get(name); rule.Type == kindSet && rule.Of.Type == kindObject && was[name].IsArray() && real.IsArray() {
			was[name] = property.New(ordered(real.AsArray().AsSlice())) // a refresh may have mixed up the inputs
		}
	}
	d := differences{}
	d.object("", r.Inputs, property.NewMap(was), wanted)
	return d
}

const defaultsKey = "__defaults"

func (d differences) object(path string, fields map[string]*field, old, wanted property.Map) {
	for _, name := range names(old, wanted) {
		if name == defaultsKey || filledIn(old, name) && wanted.Get(name).IsNull() {
			continue
		}
		rule := fields[name]
		if rule == nil {
			rule = anything
		}
		d.value(key(path, name), rule, old.Get(name), wanted.Get(name))
	}
}

// anything is the rule for values that the schema does not describe.
var anything = &field{}

// filledIn reports whether the real provider set an input, not the program.
func filledIn(old property.Map, name string) bool {
	defaults := old.Get(defaultsKey)
	return defaults.IsArray() && slices.ContainsFunc(defaults.AsArray().AsSlice(), func(v property.Value) bool {
		return v.IsString() && v.AsString() == name
	})
}

// value compares two values. A null value means that it is not set.
func (d differences) value(path string, rule *field, old, wanted property.Value) {
	switch {
	case same(old, wanted):
	case wanted.IsNull():
		if !rule.Computed && !rule.usual(old) {
			d.note(path, rule.replacing(), p.Delete, p.DeleteReplace)
		}
	case old.IsNull():
		if !rule.usual(wanted) {
			d.note(path, rule.replacing(), p.Add, p.AddReplace)
		}
	case rule.Type == kindObject && old.IsMap() && wanted.IsMap():
		d.object(path, rule.Fields, old.AsMap(), wanted.AsMap())
	case rule.Type == kindMap && old.IsMap() && wanted.IsMap():
		for _, name := range names(old.AsMap(), wanted.AsMap()) {
			d.value(key(path, name), rule.element(), old.AsMap().Get(name), wanted.AsMap().Get(name))
		}
	case rule.Of != nil && old.IsArray() && wanted.IsArray():
		d.array(path, rule, old.AsArray().AsSlice(), wanted.AsArray().AsSlice())
	default:
		d.note(path, rule.replacing(), p.Update, p.UpdateReplace)
	}
}

// array compares lists by element. In sets it only compares elements that the other set does not have. As with the real
// providers, the positions in sets are those in the provider's own order.
func (d differences) array(path string, rule *field, old, wanted []property.Value) {
	if rule.Type == kindSet {
		old, wanted = ordered(old), ordered(wanted)
		rule.element().dropCommon(old, wanted)
	}
	at := func(values []property.Value, i int) property.Value {
		if i < len(values) {
			return values[i]
		}
		return property.Value{}
	}
	for i := range max(len(old), len(wanted)) {
		was, is := at(old, i), at(wanted, i)
		switch path := index(path, i); {
		case was.IsNull() && !is.IsNull():
			d.note(path, rule.replacing(), p.Add, p.AddReplace)
		case is.IsNull() && !was.IsNull():
			d.note(path, rule.replacing(), p.Delete, p.DeleteReplace)
		default:
			d.value(path, rule.element(), was, is)
		}
	}
}

// ordered returns the elements of a set in the provider's own order. Real providers sort by a hash. Here it is always
// another order than the program's.
func ordered(values []property.Value) []property.Value {
	values = slices.Clone(values)
	slices.Reverse(values)
	return values
}

// dropCommon sets the elements to null that are in both sets. Each only counts once.
func (rule *field) dropCommon(old, wanted []property.Value) {
	for i, was := range old {
		at := slices.IndexFunc(wanted, func(is property.Value) bool {
			d := differences{}
			d.value("", rule, was, is)
			return !is.IsNull() && len(d) == 0
		})
		if at >= 0 {
			old[i], wanted[at] = property.Value{}, property.Value{}
		}
	}
}

func (d differences) note(path string, replaces bool, change, replace p.DiffKind) {
	if replaces {
		change = replace
	}
	d[path] = p.PropertyDiff{Kind: change, InputDiff: true}
}

// replaces reports whether any difference replaces the resource.
func (d differences) replaces() bool {
	for _, difference := range d {
		switch difference.Kind {
		case p.AddReplace, p.DeleteReplace, p.UpdateReplace:
			return true
		}
	}
	return false
}

// element returns the rule for the elements of a list, set or map. If a change of the collection replaces the resource,
// a change of a plain element does too.
func (rule *field) element() *field {
	if rule.Of.Type == kindObject {
		return rule.Of
	}
	element := *rule.Of
	element.Replaces = element.Replaces || rule.Replaces
	return &element
}

// replacing reports whether adding or removing a value replaces the resource.
func (rule *field) replacing() bool {
	if rule.Replaces || rule.Of != nil && rule.Of.replacing() {
		return true
	}
	for _, f := range rule.Fields {
		if f.replacing() {
			return true
		}
	}
	return false
}

// usual reports whether a value is the default.
func (rule *field) usual(v property.Value) bool {
	switch {
	case rule.Default != nil:
		usual, err := property.Any(rule.Default)
		return err == nil && same(usual, v)
	case v.IsString():
		return v.AsString() == ""
	case v.IsNumber():
		return v.AsNumber() == 0
	case v.IsBool():
		return !v.AsBool()
	case v.IsArray():
		return v.AsArray().Len() == 0
	case v.IsMap():
		return v.AsMap().Len() == 0
	}
	return false
}

// names returns the keys of both maps, sorted.
func names(a, b property.Map) []string { return lists.Keys(a.AsMap(), b.AsMap()) }

// same reports whether two values are equal, ignoring whether they are secret. An unknown value is not equal to
// anything.
func same(a, b property.Value) bool {
	return !a.HasComputed() && !b.HasComputed() && bare(a).Equals(bare(b))
}

// bare removes Pulumi's metadata from a value (secrets and dependencies), and defaults that the real provider added.
func bare(v property.Value) property.Value {
	v = v.WithSecret(false).WithDependencies(nil)
	switch {
	case v.IsArray():
		elements := v.AsArray().AsSlice()
		for i := range elements {
			elements[i] = bare(elements[i])
		}
		return property.New(elements)
	case v.IsMap():
		values := map[string]property.Value{}
		for name, value := range v.AsMap().All {
			if name != defaultsKey && !filledIn(v.AsMap(), name) {
				values[name] = bare(value)
			}
		}
		return property.New(values)
	}
	return v
}
