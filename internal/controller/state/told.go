package state

import (
	"strings"

	"devctl/internal/etcd/discovery"
)

// PartsOf returns the parts that contain these units.
func PartsOf(units map[string]ToldUnit) ToldParts {
	parts := ToldParts{}
	for name, unit := range units {
		node, _, _ := strings.Cut(name, "/")
		key := discovery.ToldUnitsPrefix + node
		if parts[key] == nil {
			parts[key] = map[string]ToldUnit{}
		}
		parts[key][name] = unit
	}
	return parts
}
