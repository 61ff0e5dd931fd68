package components

import (
	"fmt"

	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/api"
	"devctl/ignition"
)

// etcdDiskGiB has room for etcd's largest database of 2 GiB, a defragmented copy, and its log.
const etcdDiskGiB = 5

// DiskOf returns the size of a slot's disk in GiB, or 0 if it has none.
func (a NodeGroupArgs) DiskOf(node api.Identity) int {
	if a.EtcdDisk && node == a.Nodes[0] {
		return etcdDiskGiB
	}
	return a.DiskGiB
}

// EtcdDiskConfig returns the Ignition config with which a main node mounts its disk.
func EtcdDiskConfig(id pulumi.IDOutput, device pulumi.StringOutput) pulumi.StringOutput {
	return pulumi.All(id.ToStringOutput(), device).ApplyT(func(v []any) (string, error) {
		layer, err := ignition.EtcdDisk(api.Disk{ID: v[0].(string), Device: v[1].(string)})
		if err != nil {
			return "", fmt.Errorf("render the config for the disk of etcd: %w", err)
		}
		return string(layer.Ignition), nil
	}).(pulumi.StringOutput)
}
