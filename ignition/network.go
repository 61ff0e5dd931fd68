package ignition

import (
	"devctl/api"
	"devctl/units"
)

const (
	// networkFile leaves half of the containers' addresses to `devctld network`, turns on the hook, and
	// leaves a port closed until it leads to a container.
	networkFile   = "/etc/containers/containers.conf.d/60-devctl-network.conf"
	networkConfig = "[engine]\nhooks_dir = [\"" + units.HooksDir + "\"]\n" + units.NoPortReservation +
		"[network]\ndefault_subnet = \"" + units.BridgeNetwork + "\"\n"

	// At this stage, a container has its network, and the hook can still change its mounts.
	networkHook = `{"version": "1.0.0", "stages": ["precreate"], "when": {"always": true},
 "hook": {"path": "` + api.Daemon + `", "args": ["devctld", "attach"]}}
`
)

// addNetwork adds what connects the containers of services to a role's config.
func addNetwork(out *config, args units.NodeArgs) {
	out.addFiles(newFile(networkFile, 0o644, networkConfig), newFile(units.NetworkHook, 0o644, networkHook))
	out.enable(args.Network())
}
