package units

import (
	"path"
	"strings"

	"devctl/api"
)

// VolumeFolder returns the top folder of a volume on its node.
func VolumeFolder(name string) string { return path.Join(api.VolumesDir, name, "_data") }

// RegisterVolumes returns the start of a shell script. It tells podman about those of the volumes that are on the disk, but
// unknown to this machine. podman itself would give their top folders to root. The names are words of the shell.
//
// It skips a folder that is still as podman creates it. That one gets its owner and mode from the first container's image.
func RegisterVolumes(names ...string) string {
	if len(names) == 0 {
		return ""
	}
	const known = Podman + " volume exists $v"
	return "for v in " + strings.Join(names, " ") + "; do top=" + VolumeFolder("$v") + "; " +
		`[ ! -d $top ] || [ -n "$(find $top -maxdepth 0 -empty -uid 0 -gid 0 -perm 755)" ] || ` + known + " || " +
		Podman + " volume create --opt=o=$(stat -c uid=%u,gid=%g $top) $v >/dev/null || " +
		known + " || exit 1; done; " // another unit may have been faster
}

// prepareVolumes returns the start of a shell script that must run before each container of a service.
func prepareVolumes(s api.Service) string {
	var names []string
	for _, v := range s.Volumes {
		names = append(names, v.Name)
	}
	return RequireDisk(s.Disk) + RegisterVolumes(names...)
}

// literal keeps systemd from replacing variables and specifiers in a script.
var literal = strings.NewReplacer("%", "%%", "$", "$$").Replace
