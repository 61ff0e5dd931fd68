package kind

import (
	"slices"

	"devctl/api"
)

// Maintenance contains the last maintenance of the servers.
const Maintenance Key[api.Maintenance] = api.KeyRoot + "maintenance"

// Resting returns the nodes that hand over their work, because they are about to reboot.
func Resting(v Values, nodes Nodes) (names []string) {
	if name := new(Maintenance.In(v)).Resting(); name != "" {
		names = append(names, name)
	}
	for _, n := range nodes {
		if n.System.Stopping && !slices.Contains(names, n.Name) {
			names = append(names, n.Name)
		}
	}
	return names
}
