package units

import (
	"fmt"
	"path"
	"strconv"

	"devctl/api"
)

// Environment variables of `devctld disk`. The first three are the fields of an api.Disk.
const (
	KeyDisk       = "DEVCTL_DISK"
	KeyDiskDevice = "DEVCTL_DISK_DEVICE"
	KeyDiskGiB    = "DEVCTL_DISK_GIB"
	KeyDiskUnused = "DEVCTL_DISK_UNUSED" // true if the controllers know of no volume on it
)

// DiskName returns the name of the unit that mounts the disk with this ID.
func DiskName(id string) string { return "devctl-disk-" + id + ".service" }

// Disk returns the unit that mounts a disk at api.VolumesDir. The disk stays mounted if the unit stops or changes.
func Disk(d api.Disk, unused bool) Unit {
	s := daemon("disk") // without hardening, which would hide its mount from other units
	s.Description = "Disk for the volumes of services"
	s.Documentation = "https://docs.podman.io/en/latest/markdown/podman-volume.1.html"
	s.runOnce()
	s.StartTimeout = "1h"

	s.Environment = []string{
		KeyDisk + "=" + d.ID,
		KeyDiskDevice + "=" + d.Device,
		KeyDiskGiB + "=" + strconv.Itoa(d.GiB),
		KeyDiskUnused + "=" + strconv.FormatBool(unused),
	}
	return s.Unit(DiskName(d.ID))
}

// RequireDisk returns the start of a shell script. It ends the script unless the disk with this ID is mounted, because podman
// would create empty volumes. Without an ID, it is empty.
func RequireDisk(id string) string {
	if id == "" {
		return ""
	}
	marker := path.Join(api.VolumesDir, api.DiskMarker(id))
	return fmt.Sprintf(`[ -e %s ] || { echo "disk %s with the volumes is not mounted" >&2; exit 1; }; `, marker, id)
}

// prerequisites returns the units for which a container of a service waits at boot.
func prerequisites(s api.Service) []string {
	if s.Disk == "" {
		return []string{ServicesReachable}
	}
	return []string{ServicesReachable, DiskName(s.Disk)}
}
