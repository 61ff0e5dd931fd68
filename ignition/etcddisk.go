package ignition

import (
	"fmt"
	"path"

	"github.com/coreos/ignition/v2/config/v3_3/types"

	"devctl/api"
	"devctl/units"
)

// EtcdDisk renders the layer that keeps etcd's data on a disk. It is not in the role's config, because only one
// machine has it, and the cloud chooses the disk's ID.
func EtcdDisk(d api.Disk) (Rendered, error) {
	var out config
	out.addFiles(newFile(path.Join(units.Dir, units.EtcdName+".d", "disk.conf"), 0o644, units.EtcdNeedsDisk))
	out.enable(units.EtcdDisk(d))
	return render("The disk of etcd.", out)
}

// WithLayer returns the config of a machine that also downloads the config at url, unless that is empty.
func WithLayer(machine []byte, url string) ([]byte, error) {
	if url == "" {
		return machine, nil
	}

	parsed, err := parse(machine)
	if err != nil {
		return nil, fmt.Errorf("add a layer to the config of a machine: %w", err)
	}
	parsed.Ignition.Config.Merge = append(parsed.Ignition.Config.Merge, types.Resource{Source: &url})
	return encode(parsed)
}
