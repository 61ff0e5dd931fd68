package planview

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"devctl/components"
	"devctl/internal/api"
	"devctl/internal/clouds"
	"devctl/internal/clouds/driver"
	"devctl/internal/clouds/facts"
	"devctl/internal/engine"
)

const groupDeployment = "deployment"

// groups are in the order of the output.
var groups = []string{driver.GroupNetwork, string(api.RoleMain), string(api.RoleWorker), string(api.RoleData), driver.GroupEndpoint, groupDeployment,
	driver.GroupSecrets, driver.GroupArtifacts, driver.GroupOther}

// resources are the known types by the last part of their name: devctl's own and those of all clouds. That part has the same
// meaning on all clouds.
var resources = func() map[string]driver.Type {
	all := map[string]driver.Type{
		"Network":   {One: "network", Many: "networks", Group: driver.GroupNetwork, Part: driver.PartNetwork},
		"Image":     {One: "images", Many: "images", Group: driver.GroupArtifacts},
		"NodeGroup": {One: "nodes", Many: "nodes", Follows: []string{"machines"}, Part: driver.PartLocalNodes},
		"Authority": {One: "certificate authority", Many: "certificate authorities", Group: driver.GroupSecrets},
		"Password":  {One: "password", Many: "passwords", Group: driver.GroupSecrets},
		"Bundle":    {One: "image bundle", Many: "image bundles", Group: driver.GroupArtifacts},
	}
	for _, cloud := range facts.Names() {
		maps.Copy(all, clouds.Driver(cloud).Types)
	}
	return all
}()

// of returns the description of a type. An unknown type is described by its own name.
func of(resourceType string) driver.Type {
	if r, known := resources[kind(resourceType)]; known {
		return r
	}
	name := kind(resourceType)
	return driver.Type{One: name, Many: name}
}

// kind returns the last part of a type's name.
func kind(resourceType string) string { return resourceType[strings.LastIndex(resourceType, ":")+1:] }

// Noun returns a readable name for a resource.
func Noun(resourceType, name string) string {
	switch kind(resourceType) {
	case "NodeGroup":
		return name + " nodes"
	case "Volume":
		return name
	case "Network", "Image", "Authority":
		return of(resourceType).One
	}
	return of(resourceType).One + " " + name
}

// BeginsMachine reports whether the event starts work on new machines of the role.
func BeginsMachine(e engine.Event, role api.Role) bool {
	if e.Kind != engine.KindStarted || e.Op != engine.OpCreate || !slices.Contains([]driver.Part{driver.PartLocalNodes, driver.PartScalingGroup, driver.PartMachine}, of(e.Type).Part) {
		return false
	}
	of, _ := owner(e)
	return of == role
}

var ownerPattern = regexp.MustCompile(`^(?:.*?-)?(main|worker|data)(-\d+)?(?:-.*)?$`)

// owner returns the role and the node that a resource belongs to. It reads them from the tags, or else from the name.
func owner(e engine.Event) (role api.Role, node string) {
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
				if i := strings.LastIndex(item, ":"); i > 0 {
					tags[item[:i]] = item[i+1:]
				}
			}
		}
	}
	return tags
}

// groupOf returns the group of a resource in the plan.
func groupOf(resourceType, name string, role api.Role) string {
	r := of(resourceType)
	switch {
	case r.Group != "":
		return r.Group
	case role != "":
		return string(role)
	case strings.Contains(name, driver.GroupEndpoint):
		return driver.GroupEndpoint
	case r.One == "object":
		return driver.GroupArtifacts
	}
	return driver.GroupOther
}

// extent returns the nodes of a group, the addresses of a network or the size of a disk.
func extent(inputs map[string]any) string {
	for _, key := range []string{"cidr", "cidrBlock", "ipRange"} {
		if cidr, ok := inputs[key].(string); ok {
			return cidr
		}
	}
	if gib, ok := inputs["size"].(float64); ok {
		return fmt.Sprintf("%.0f GiB", gib)
	}
	return strings.Join(nodesOf(inputs["nodes"]), ", ")
}

// nodesOf returns the node names of a local group.
func nodesOf(value any) []string {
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

// followsOnly reports whether a property only changes because of other changes.
func followsOnly(r driver.Type, path string) bool {
	return slices.ContainsFunc(r.Follows, func(f string) bool {
		return path == f || strings.HasPrefix(path, f+".") || strings.HasPrefix(path, f+"[")
	})
}
