package planview

import (
	"fmt"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/clouds/driver"
	"devctl/internal/ops/resources"
)

const groupDeployment = "deployment"

// groups are in the order of the output.
var groups = []string{driver.GroupNetwork, string(api.RoleMain), string(api.RoleWorker), string(api.RoleData), driver.GroupEndpoint, groupDeployment,
	driver.GroupSecrets, driver.GroupArtifacts, driver.GroupOther}

// groupOf returns the group of a resource in the plan.
func groupOf(resourceType, name string, role api.Role) string {
	r := resources.TypeOf(resourceType)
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
	return strings.Join(resources.Nodes(inputs["nodes"]), ", ")
}

// followsOnly reports whether a property only changes because of other changes.
func followsOnly(r driver.Type, path string) bool {
	return slices.ContainsFunc(r.Follows, func(f string) bool {
		return path == f || strings.HasPrefix(path, f+".") || strings.HasPrefix(path, f+"[")
	})
}
