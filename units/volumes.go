package units

import (
	"fmt"
	"maps"
	"net/url"
	"path"
	"slices"
	"strconv"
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

// RemoveVolume returns a shell command that deletes a volume with its data. The name is a word of the shell. With force,
// it also removes the containers that have the volume.
//
// podman takes a name that it does not know for the start of another volume's name. A new machine has the data, but
// knows no volume. So the command first creates it.
func RemoveVolume(name string, force bool) string {
	const text = "{ %[1]s volume exists %[2]s || %[1]s volume create %[2]s >/dev/null; } && " +
		"%[1]s volume rm --force=%[3]t %[2]s >/dev/null"
	return fmt.Sprintf(text, Podman, name, force)
}

// prepareVolumes returns the start of a shell script that must run before each container of a service.
func prepareVolumes(s api.Service) string {
	script := RequireDisk(s.Disk) + awaitFolders(s)
	if s.Copies.Image != "" {
		script += fmt.Sprintf("%s unpack-copies %s || exit 1; ", api.Daemon, s.Copies.Image)
	}

	const create = "[ -e %s/%s ] || { mkdir -p %[1]s && touch %[1]s/%[2]s && chown -R %[3]s %[1]s; } || exit 1; "
	var names []string
	for _, v := range s.Stored() {
		names = append(names, v.Name)
		switch {
		case v.Part > 0:
			source := CopyPath(s.Copies.Image, strconv.Itoa(v.Part))
			script += fmt.Sprintf("%s merge-copy %s %s %s || exit 1; ", api.Daemon, source, v.Name, copyOwner(s.User))
		case v.IsFile():
			script += fmt.Sprintf(create, VolumeFolder(v.Name), api.VolumeFile, copyOwner(s.User))
		case v.Refill:
			script += refill(s, v)
		}
	}
	return script + RegisterVolumes(names...)
}

// refill returns the part of a script that brings the changes of a service's image into a volume.
func refill(s api.Service, v api.Volume) string {
	const script = "%s refill-volume %s %s %s %t || exit 1; "
	return fmt.Sprintf(script, api.Daemon, v.Name, s.Image, url.QueryEscape(v.Target), s.StartFirst)
}

// FirstImageFile names the image with which a volume was used before its node could refill it. Nodes of 0.8.0 wrote it.
func FirstImageFile(volume string) string { return path.Join(api.VolumesDir, volume, "first-image") }

// CopyPath returns where a node has a part of the image of api.Copies. Without a part, it returns the folder with all of them.
func CopyPath(image, part string) string {
	return path.Join(api.CopiesDir, api.CopiesFolder(image), part)
}

// copyOwner returns UID:GID for the writable copies of a service. Unless its user is a number, they belong to the first user of a
// Linux machine, as a checkout usually does.
func copyOwner(user string) string {
	uid := uint32(1000)
	gid := uint32(1000)
	_, _ = fmt.Sscanf(user, "%d:%d", &uid, &gid) // names change nothing
	return fmt.Sprint(uid, ":", gid)
}

// mounts returns a service's volumes and copies, as podman expects them.
func mounts(s api.Service) (out []string) {
	for _, v := range s.Stored() {
		source := v.Name
		var options []string
		if v.ReadOnly {
			options = append(options, "ro")
		}
		if v.IsFile() {
			source = path.Join(VolumeFolder(v.Name), api.VolumeFile)
		} else if v.NoCopy {
			options = append(options, "nocopy")
		}
		out = append(out, strings.TrimSuffix(source+":"+v.Target+":"+strings.Join(options, ","), ":"))
	}

	for _, target := range slices.Sorted(maps.Keys(s.Copies.Mounts)) {
		out = append(out, CopyPath(s.Copies.Image, strconv.Itoa(s.Copies.Mounts[target]))+":"+target+":ro")
	}
	return out
}
