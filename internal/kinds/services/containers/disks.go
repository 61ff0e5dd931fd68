package containers

import (
	"maps"
	"slices"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/units"
)

// disks returns the units that mount the disks of data nodes. Instances wait for them, and they wait for the unit needs.
func disks(d api.Target, needs string) []kind.Unit {
	var out []kind.Unit
	used := slices.Collect(maps.Values(d.Volumes))
	for _, n := range d.VolumeNodes() {
		disk, has := d.Disks[n.Name]
		if !has {
			continue
		}
		unit := units.Disk(disk, !slices.Contains(used, api.Location(n.Name, disk.ID)))
		a := api.Assignment{Node: n.Name, Unit: unit.Name, Text: unit.Text, Service: api.ServiceDisk + n.Name, Needs: needs}
		out = append(out, kind.Unit{Assignment: a, Reason: "keeps the volumes of services"})
	}
	return out
}
