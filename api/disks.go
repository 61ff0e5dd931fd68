package api

import (
	"slices"
	"strings"
)

// VolumesDir contains the volumes of services. Its disk outlives the machine.
const VolumesDir = "/var/lib/devctl-volumes"

// Disk contains the volumes of a data node on a cloud. It belongs to the node's name, not to its machine.
type Disk struct {
	ID     string `json:"id"`     // the cloud's
	Device string `json:"device"` // path on the node; empty if the disk does not exist yet
	GiB    int    `json:"gib"`
}

// DiskPrefix and the name of a node are the name of its disk, in the program and for --allow-replace.
const DiskPrefix = "disk-"

// DiskMarker returns the name of the file that shows which disk is mounted. No volume's name starts with a dot.
func DiskMarker(id string) string { return "." + id }

// Location returns where a volume is: NODE on a local stack, and NODE/DISK on a cloud. disk is an ID, or empty.
func Location(node, disk string) string { return strings.TrimSuffix(node+"/"+disk, "/") }

// SplitLocation returns the arguments of Location.
func SplitLocation(location string) (node, disk string) {
	node, disk, _ = strings.Cut(location, "/")
	return node, disk
}

// VolumeNodes returns the nodes that can have volumes: the workers of a local stack, or a cloud's data nodes with a disk.
func (d *Deployment) VolumeNodes() []Identity {
	return slices.DeleteFunc(slices.Clone(d.Nodes), func(n Identity) bool {
		if d.Facts().Disks {
			return d.Disks[n.Name].ID == ""
		}
		return !n.Has(RoleWorker)
	})
}

// VolumeHost returns what messages call one of the VolumeNodes.
func (d *Deployment) VolumeHost() string {
	if d != nil && d.Facts().Disks {
		return "data node"
	}
	if d.MainsWork() {
		return "node"
	}
	return "worker"
}

// RunsInstances reports whether a node is a worker, or has a disk for volumes.
func (d *Deployment) RunsInstances(n Identity) bool {
	return n.Has(RoleWorker) || d.Disks[n.Name].ID != ""
}

// HasDataDisks reports whether data nodes keep the volumes. On the user's own servers, the Disks are the main nodes'.
func (d *Deployment) HasDataDisks() bool { return len(d.Disks) > 0 && !d.MainsWork() }
