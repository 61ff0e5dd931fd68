package stacks

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/invopop/jsonschema"
	"go.yaml.in/yaml/v3"

	"devctl/internal/kinds/kind"
)

// items reads a list of mappings into a slice of structs.
func (l *loader) items(k key, n *yaml.Node) {
	if n.Kind != yaml.SequenceNode || len(n.Content) > k.max {
		l.mustBe(n, k.path, k.want)
		return
	}
	list := reflect.ValueOf(k.field(l.spec)).Elem()
	list.Set(reflect.MakeSlice(list.Type(), len(n.Content), len(n.Content)))
	for i, item := range n.Content {
		l.item(k, fmt.Sprintf("%s[%d]", k.path, i), item, list.Index(i))
	}
}

func (l *loader) item(list key, path string, n *yaml.Node, into reflect.Value) {
	l.spec.source.positions[path] = position{n.Line, n.Column}
	var names []string
	keys := slices.Clone(list.items)
	for i, k := range list.items {
		field := withUnit(into.Field(i).Addr().Interface())
		reflect.ValueOf(field).Elem().Set(reflect.ValueOf(k.preset))
		names, keys[i].path, keys[i].field = append(names, k.path), child(path, k.path), func(*Spec) any { return field }
	}
	l.eachKey(n, path, "a mapping with the keys "+strings.Join(names, ", "), func(name, value *yaml.Node) {
		at := slices.Index(names, name.Value)
		if at < 0 {
			l.report(name, child(path, name.Value), name.Value, "unknown key in "+list.path+hint(name.Value, names))
			return
		}
		l.spec.source.positions[keys[at].path] = position{value.Line, value.Column}
		l.value(keys[at], value)
	})
	l.validateRequired(keys)
}

// withUnit converts a pointer to a kind's size or time into one that reads units.
func withUnit(field any) any {
	switch field := field.(type) {
	case *kind.Bytes:
		return (*Size)(field)
	case *time.Duration:
		return (*Duration)(field)
	}
	return field
}

// itemsSchema returns the schema of a list of mappings.
func (k key) itemsSchema(initial *Spec) *jsonschema.Schema {
	item := mapping("")
	for _, one := range k.items {
		item.Properties.Set(one.path, one.schema(initial))
		if one.required {
			item.Required = append(item.Required, one.path)
		}
	}
	return &jsonschema.Schema{Type: "array", Description: k.doc, Examples: []any{k.example}, Items: item, MaxItems: new(uint64(k.max))}
}
