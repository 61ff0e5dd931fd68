package awssim

import (
	"slices"
	"strings"

	"github.com/pulumi/pulumi/sdk/v3/go/property"

	"devctl/internal/engine/fakeprovider"
)

// inputs are the settings of a resource, or of a part of it. Those that are missing have the zero value.
type inputs struct{ property.Map }

func (in inputs) text(name string) string {
	if v := in.Get(name); v.IsString() {
		return v.AsString()
	}
	return ""
}

func (in inputs) number(name string) int {
	if v := in.Get(name); v.IsNumber() {
		return int(v.AsNumber())
	}
	return 0
}

func (in inputs) flag(name string) bool {
	v := in.Get(name)
	return v.IsBool() && v.AsBool() || in.text(name) == "true"
}

func (in inputs) part(name string) inputs {
	if v := in.Get(name); v.IsMap() {
		return inputs{v.AsMap()}
	}
	return inputs{}
}

func list[T any](v property.Value, convert func(property.Value) T) (all []T) {
	if v.IsArray() {
		for _, element := range v.AsArray().All {
			all = append(all, convert(element))
		}
	}
	return all
}

func (in inputs) texts(name string) []string { return list(in.Get(name), property.Value.AsString) }

func (in inputs) parts(name string) []inputs {
	return list(in.Get(name), func(v property.Value) inputs { return inputs{v.AsMap()} })
}

// tags returns the tags. A group has them as a list.
func (in inputs) tags() map[string]string {
	all := map[string]string{}
	for key, value := range in.part("tags").All {
		all[key] = value.AsString()
	}
	for _, tag := range in.parts("tags") {
		all[tag.text("key")] = tag.text("value")
	}
	return all
}

// resource is a resource of the provider. Its inputs include what AWS has chosen.
type resource struct {
	inputs
	kind, name, id string
}

func resourceOf(t fakeprovider.Thing) resource {
	return resource{inputs{t.Outputs}, t.Type[strings.LastIndex(t.Type, ":")+1:], t.Name, t.ID}
}

type resources []resource

func (c *Cloud) resources() (all resources) {
	for _, t := range c.lab.World.Things() {
		all = append(all, resourceOf(t))
	}
	return all
}

// where returns the resources of a kind with an input that is a value or contains it.
func (all resources) where(kind, input, value string) (found resources) {
	for _, r := range all {
		if r.kind == kind && (r.text(input) == value || slices.Contains(r.texts(input), value)) {
			found = append(found, r)
		}
	}
	return found
}

// first returns the first resource, or the zero value.
func (all resources) first() resource {
	if len(all) == 0 {
		return resource{}
	}
	return all[0]
}

// get returns the resource of EC2 with an ID, or the zero value.
func (all resources) get(id string) resource {
	return slices.DeleteFunc(slices.Clone(all), func(r resource) bool { return r.id != id }).first()
}
