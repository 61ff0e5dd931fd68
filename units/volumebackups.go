package units

import "devctl/api"

// OwedFile has the arguments for systemctl that VolumeBackups owes to services, for example to end their pause.
const OwedFile = "/run/devctl/volume-backups.owed"

// VolumeBackups returns the unit that backs up and restores a node's volumes with the program in an image. It calls podman, so it
// has no sandbox.
func VolumeBackups(image, address string) Unit {
	return Service{
		Description: "Backups of the volumes", Documentation: "https://restic.readthedocs.io",
		kind: "notify", restart: "always", StartTimeout: "1min",
		Start:    Command{api.Daemon, "serve-volumes", image, address},
		stopPost: Command{"/bin/sh", "-c", `'[ ! -e "$$0" ] || { xargs -r -a "$$0" systemctl; rm "$$0"; }'`, OwedFile},
	}.Unit("volume-backups.service")
}
