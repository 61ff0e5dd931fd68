package scheduler

import (
	"slices"

	"devctl/api"
	"devctl/internal/kinds/kind"
)

// IsLost reports whether the node of a volume has got another disk since. Nothing is stored about this, so the volume
// is back if its disk is.
func IsLost(d api.Target, volume string) bool {
	node, disk := api.SplitLocation(d.Volumes[volume])
	return disk != "" && disk != d.Disks[node].ID && kind.HasNode(d.AllNodes(), node)
}

// LacksData reports whether an instance mounts a lost volume. Those of Compose files then get no node, so that no
// deployment waits for them.
func LacksData(d api.Target, instance api.Service) bool {
	return slices.ContainsFunc(instance.Volumes, func(v api.Volume) bool { return IsLost(d, v.Name) })
}
