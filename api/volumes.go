package api

import (
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Volume is a folder of a service that outlives its containers and its machine. It belongs to one node.
type Volume struct {
	Name     string `json:"name"`
	Target   string `json:"target"` // path in the container
	ReadOnly bool   `json:"readOnly,omitempty"`
	// NoCopy means that a new volume does not get the image's files at Target.
	NoCopy bool `json:"noCopy,omitempty"`
	// PerInstance means that each instance has its own volume, see InstanceVolume.
	PerInstance bool `json:"perInstance,omitempty"`
	// Part is the part of the service's Copies that the volume gets before each start, or 0.
	Part int `json:"part,omitempty"`
	// Refill means that the volume gets the changes of the image's files at Target. It is only set for a unit.
	Refill bool `json:"-"`
}

// MaxVolumeName is the length of the longest name that users can give to a volume. It is also the name of a directory,
// which gets the prefix of an environment, and the suffixes of instances and restores.
const MaxVolumeName = 180

// FileVolumeMark is in the name of a volume that holds one file. Containers only see that file. The name decides this, so that no
// other service can mount the folder and replace the file with a link to the node's own files.
const FileVolumeMark = ".devctl-file"

// IsFile reports whether containers see the volume as a file.
func (v Volume) IsFile() bool { return strings.Contains(v.Name, FileVolumeMark) }

// InstanceVolume returns the name of an instance's own volume. The first instance has the plain name, so it keeps its data when the
// service gets more instances.
func InstanceVolume(name string, number int) string {
	if number <= 1 {
		return name
	}
	return name + ".instance-" + strconv.Itoa(number)
}

// OfInstance returns the service with the volumes of one of its instances.
func (s Service) OfInstance(number int) Service {
	s.Volumes = slices.Clone(s.Volumes)
	for i, v := range s.Volumes {
		if v.PerInstance {
			s.Volumes[i].Name, s.Volumes[i].PerInstance = InstanceVolume(v.Name, number), false
		}
	}
	return s
}

// VolumeUsers returns the services that have volumes. One whose instances have their own is there once for each instance.
func VolumeUsers(services []Service) (out []Service) {
	for _, s := range services {
		count := min(1, len(s.Volumes))
		if slices.ContainsFunc(s.Volumes, func(v Volume) bool { return v.PerInstance }) {
			count = max(1, s.Instances)
		}
		for n := range count {
			out = append(out, s.OfInstance(n+1))
		}
	}
	return out
}

// Copies are the files and folders that a service mounts from the machine that deploys.
type Copies struct {
	// Image contains them as numbered parts: /1, /2 and so on. It reaches the nodes like the service's own image.
	Image   string `json:"image"`
	Archive string `json:"archive,omitempty"` // as in a Service
	// Mounts are the parts that containers can only read, by their paths there. The other parts go into volumes.
	Mounts map[string]int `json:"mounts,omitempty"`
}

// CopiesDir contains the unpacked images of Copies on a node, see CopiesFolder.
const CopiesDir = "/var/lib/devctl/copies"

// CopiesFolder returns the name of an image's folder in CopiesDir.
func CopiesFolder(image string) string { return HashOf(image)[:24] }

// VolumeFile is the name of the file in a volume that holds one file.
const VolumeFile = "file"

// InDatabase reports whether a volume belongs to a database server.
func (f *StackFacts) InDatabase(volume string) bool {
	return IsCopyVolume(volume) || slices.ContainsFunc(f.Postgres, func(s PostgresServer) bool { return s.Owns(volume) })
}

// ServiceVolumes returns the sorted volumes that belong to no database and to no environment.
func (f *StackFacts) ServiceVolumes() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(f.Volumes)), func(volume string) bool {
		return f.InDatabase(volume) || slices.ContainsFunc(f.Environments, func(e Environment) bool { return e.Owns(volume) })
	})
}
