package fakeprovider

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/pulumi/pulumi/sdk/v3/go/property"
)

// planned returns the outputs of a resource before it is created. Values that the cloud will set are unknown.
func (r *resourceType) planned(inputs property.Map) property.Map {
	return r.outputs(inputs, func(string, string, string) property.Value { return property.New(property.Computed) })
}

// updated returns the outputs of a resource before an update. Values that no update changes stay known.
func (r *resourceType) updated(state, old, inputs property.Map) property.Map {
	moved := moves(r.diff(state, old, inputs))
	out := r.outputs(inputs, func(name, _, _ string) property.Value {
		before, known := state.GetOk(name)
		if !known {
			return property.New(property.Computed)
		}
		return before
	})
	for name, o := range r.Outputs {
		if o.Moves && moved {
			out = out.Set(name, property.New(property.Computed))
		}
	}
	return out
}

// moves reports whether an update changes anything except tags.
func moves(d differences) bool {
	for path := range d {
		if path != "tags" && !strings.HasPrefix(path, "tags.") && !strings.HasPrefix(path, "tags[") {
			return true
		}
	}
	return false
}

// outputs returns the inputs together with the other outputs. It calls fill for each value that the cloud sets, with
// the name and kind of the output and the value to imitate, if any.
func (r *resourceType) outputs(inputs property.Map, fill func(name, kind, value string) property.Value) property.Map {
	out := r.returned(inputs)
	for name, rule := range r.Inputs {
		if !inputs.Get(name).IsNull() {
			continue
		}
		if rule.Computed {
			out = out.Set(name, fill(name, rule.Type, rule.Value))
		} else if v, err := property.Any(rule.Default); err == nil && rule.Default != nil {
			out = out.Set(name, v)
		}
	}
	for name, o := range r.Outputs {
		out = out.Set(name, fill(name, o.Type, o.Value))
	}
	return out
}

// returned returns inputs as a real provider reports them, with sets in its own order.
func (r *resourceType) returned(inputs property.Map) property.Map {
	for name, rule := range r.Inputs {
		if v := inputs.Get(name); rule.Type == kindSet && v.IsArray() {
			inputs = inputs.Set(name, property.New(ordered(v.AsArray().AsSlice())).WithSecret(v.Secret()))
		}
	}
	return inputs
}

// made returns the outputs of an existing resource with these inputs. version is the number of its version.
func (r *resourceType) made(id string, version int, inputs property.Map) property.Map {
	return r.outputs(inputs, func(name, kind, value string) property.Value {
		switch kind {
		case kindInt, kindNumber:
			if value == "{version}" {
				return property.New(float64(version))
			}
			if n, err := strconv.ParseFloat(expand(value, id, id, inputs), 64); err == nil {
				return property.New(n)
			}
			return property.New(0.0)
		case kindBool:
			return property.New(false)
		case kindList, kindSet:
			return property.New([]property.Value{})
		case kindMap, kindObject:
			return property.New(map[string]property.Value{})
		}
		if value == "" {
			value = fmt.Sprintf("%s of %s", name, id)
		}
		return property.New(expand(value, id, id, inputs))
	})
}

var placeholder = regexp.MustCompile(`\{\w+\}`)

// expand replaces the placeholders in a pattern. {NAME} is the input with that name, and {id} the ID. {hex}, {number},
// {uuid}, {address} and {private} depend on the seed.
func expand(pattern, seed, id string, inputs property.Map) string {
	hash := sha256.Sum256([]byte(seed))
	return placeholder.ReplaceAllStringFunc(pattern, func(name string) string {
		text := hex.EncodeToString(hash[:])
		switch name {
		case "{id}":
			return id
		case "{hex}":
			return text[:17]
		case "{number}":
			return strconv.FormatUint(100_000_000+uint64(binary.BigEndian.Uint32(hash[:]))%900_000_000, 10)
		case "{uuid}":
			return text[:8] + "-" + text[8:12] + "-4" + text[13:16] + "-8" + text[17:20] + "-" + text[20:32]
		case "{address}":
			return fmt.Sprintf("198.19.%d.%d", hash[0], hash[1])
		case "{private}":
			return fmt.Sprintf("10.%d.%d.%d", hash[2], hash[3], hash[4])
		}
		if v := inputs.Get(name[1 : len(name)-1]); v.IsString() {
			return v.AsString()
		}
		return "auto-" + text[:7] // like a name that the provider generates
	})
}

// importID returns the ID that imports a resource. In the pattern, a list stands for its elements, and true for the input's name.
func (r *resourceType) importID(t *Thing) string {
	if r.Import == "" {
		return t.ID
	}
	return placeholder.ReplaceAllStringFunc(r.Import, func(name string) string {
		name = strings.Trim(name, "{}")
		switch v := t.Inputs.Get(name); {
		case name == "id":
			return t.ID
		case v.IsString():
			return v.AsString()
		case v.IsNumber():
			return fmt.Sprint(v.AsNumber())
		case v.IsBool() && v.AsBool():
			return name
		case v.IsArray():
			var all []string
			for _, e := range v.AsArray().All {
				all = append(all, e.AsString())
			}
			return strings.Join(all, "_")
		}
		return ""
	})
}
