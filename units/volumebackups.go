package units

import (
	"path"

	"devctl/api"
)

// OwedFile has the arguments for systemctl that VolumeBackups owes to services, for example to end their pause.
const OwedFile = "/run/devctl/volume-backups.owed"

// VolumeBackups returns the unit that backs up and restores a node's volumes with the program in an image. It calls podman, so it
// has no sandbox.
func VolumeBackups(image, address string) Unit {
	return Service{
		Description: "Backups of the volumes", Documentation: "https://restic.readthedocs.io",
		kind: "notify", restart: "always", StartTimeout: "1min",
		Start:    Command{api.Daemon, "serve-volumes", image, address},
		stopPost: shell(`[ ! -e "$$0" ] || { xargs -r -a "$$0" systemctl; rm "$$0"; }`, OwedFile),
	}.Unit("volume-backups.service")
}

// PausesDir has a file for each volume. A backup locks it while it copies the volume, and whatever would start or stop
// a container on that volume waits for a shared lock.
const PausesDir = "/run/devctl/pauses"

// afterPauses returns a command that runs argv as soon as no backup copies a volume of the service.
func afterPauses(s api.Service, argv []string) []string {
	const script = `[ ! -e "$0" ] || flock --shared --nonblock "$0" true ||
	{ echo "waiting for the backup of volume ${0##*/}" >&2; flock --shared "$0" true; }
exec "$@"`
	for _, v := range s.Stored() {
		argv = append([]string{"/bin/sh", "-c", script, path.Join(PausesDir, v.Name)}, argv...)
	}
	return argv
}
