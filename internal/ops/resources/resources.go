// Package resources says what a resource of the engine is: its name in messages, its part in a stack, and its node.
package resources

import (
	"cmp"
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strings"

	"devctl/api"
	"devctl/api/facts"
	"devctl/components"
	"devctl/internal/clouds"
	"devctl/internal/clouds/driver"
	"devctl/internal/engine"
)

// types are the known types by the last part of their name: devctl's own and those of all clouds. That part has the same
// meaning on all clouds.
var types = func() map[string]driver.Type {
	all := map[string]driver.Type{
		"Network":   {One: "network", Many: "networks", Group: driver.GroupNetwork, Part: driver.PartNetwork},
		"Image":     {One: "images", Many: "images", Group: driver.GroupArtifacts},
		"NodeGroup": {One: "nodes", Many: "nodes", Follows: []string{"machines"}, Part: driver.PartLocalNodes},
		"Authority": {One: "certificate authority", Many: "certificate authorities", Group: driver.GroupSecrets},
		"Password":  {One: "password", Many: "passwords", Group: driver.GroupSecrets},
		"Bundle":    {One: "image bundle", Many: "image bundles", Group: driver.GroupArtifacts},
		"Download":  {One: "download", Many: "downloads", Group: driver.GroupArtifacts},
	}
	for _, cloud := range facts.Names() {
		maps.Copy(all, clouds.Driver(cloud).Types)
	}
	return all
}()

// TypeOf returns the description of a type. An unknown type is described by its own name.
func TypeOf(resourceType string) driver.Type {
	if r, known := types[Kind(resourceType)]; known {
		return r
	}
	name := Kind(resourceType)
	return driver.Type{One: name, Many: name}
}

// Known reports whether devctl creates resources of this type.
func Known(resourceType string) bool {
	pkg, _, _ := strings.Cut(resourceType, ":")
	if !slices.Contains(facts.Names(), pkg) {
		return pkg == "devctl"
	}
	_, known := clouds.Driver(pkg).Types[Kind(resourceType)]
	return known
}

// Kind returns the last part of a type's name.
func Kind(resourceType string) string { return resourceType[strings.LastIndex(resourceType, ":")+1:] }

// Noun returns a readable name for a resource.
func Noun(resourceType, name string) string {
	switch Kind(resourceType) {
	case "NodeGroup":
		return name + " nodes"
	case "Volume":
		return name
	case "Network", "Image", "Authority":
		return TypeOf(resourceType).One
	}
	return TypeOf(resourceType).One + " " + name
}

// Changing are the operations that change a resource, in the order of summaries.
var Changing = []engine.Op{engine.OpCreate, engine.OpUpdate, engine.OpReplace, engine.OpDelete}

// BeginsMachine reports whether the event starts work on new machines of the role.
func BeginsMachine(e engine.Event, role api.Role) bool {
	if e.Kind != engine.KindStarted || e.Op != engine.OpCreate || !slices.Contains([]driver.Part{driver.PartLocalNodes, driver.PartScalingGroup, driver.PartMachine}, TypeOf(e.Type).Part) {
		return false
	}
	owner, _ := Owner(e)
	return owner == role
}

// ownerPattern finds the first role in a name. That of a firewall rule may end with another role and a port.
var ownerPattern = regexp.MustCompile(`^(?:.*?-)??(main|worker|data)(-\d+)?(?:-.*)?$`)

// Owner returns the role and the node that a resource belongs to. It reads them from the tags, or else from the name.
func Owner(e engine.Event) (role api.Role, node string) {
	for _, inputs := range []map[string]any{e.New, e.Old} {
		tags := tagsOf(inputs)
		if tags[components.TagRole] != "" {
			return api.Role(tags[components.TagRole]), tags[components.TagNode]
		}
	}
	if found := ownerPattern.FindStringSubmatch(e.Name); found != nil {
		role = api.Role(found[1])
		if found[2] != "" {
			node = found[1] + found[2]
		}
	}
	return role, node
}

// tagsOf reads tags in the three formats of the clouds: a map, a list of keys and values, and a list of words.
func tagsOf(inputs map[string]any) map[string]string {
	tags := map[string]string{}
	switch given := inputs["tags"].(type) {
	case map[string]any:
		for key, value := range given {
			tags[key], _ = value.(string)
		}
	case []any:
		for _, item := range given {
			switch item := item.(type) {
			case map[string]any:
				key, _ := item["key"].(string)
				tags[key], _ = item["value"].(string)
			case string:
				if name, value, found := strings.CutLast(item, ":"); found && name != "" {
					tags[name] = value
				}
			}
		}
	}
	return tags
}

// Nodes returns the node names of a local group.
func Nodes(value any) []string {
	var names []string
	if text, ok := value.(string); ok { // the engine's format for properties
		if json.Unmarshal([]byte(text), &value) != nil {
			return nil
		}
	}
	list, _ := value.([]any)
	for _, item := range list {
		node, _ := item.(map[string]any)
		if name, ok := node["name"].(string); ok {
			names = append(names, name)
		}
	}
	return names
}

// OtherMachines returns those of the user's own servers that keep their names, but not their installations.
func OtherMachines(e engine.Event) []string {
	machines := func(inputs map[string]any) map[any]any {
		all := map[any]any{}
		list, _ := inputs["nodes"].([]any)
		for _, item := range list {
			node, _ := item.(map[string]any)
			all[node["name"]] = node["machine"]
		}
		return all
	}
	before, after := machines(e.Old), machines(e.New)
	same := func(name string) bool { return before[name] == nil || before[name] == after[name] }
	return slices.DeleteFunc(Nodes(e.New["nodes"]), same)
}

// ByNumber sorts names by their numbers: data-2 before data-10.
func ByNumber(a, b string) int {
	trimmedA, trimmedB := strings.TrimRight(a, "0123456789"), strings.TrimRight(b, "0123456789")
	return cmp.Or(cmp.Compare(trimmedA, trimmedB), cmp.Compare(len(a), len(b)), cmp.Compare(a, b))
}
