package status

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/bytesize"
	"devctl/internal/base/lists"
	"devctl/internal/controller/state"
	"devctl/internal/controller/store"
	"devctl/internal/kinds"
	"devctl/units"
)

const (
	maxDiskParts = 6 // in a message
	maxDiskSteps = 3 // of these, with a command
)

// plainName matches the names from a node that may be in a command.
var plainName = regexp.MustCompile(`^[\w/][\w/.@+-]{0,255}$`)

// fullDisk is a disk that fills up, with the nodes that use it. Those of a local stack share one.
type fullDisk struct {
	api.FullDisk
	nodes    []string
	measured bool // by all of them
}

// diskPart is something on a disk, as users know it.
type diskPart struct {
	name   string
	shrink string // empty if users can do nothing about it
	size   int64
}

// diskProblems returns the disks that are nearly full, or will soon be.
func diskProblems(s state.State) (out api.Conditions) {
	shared := s.Deployment != nil && !s.Deployment.Facts().Remote
	var all []fullDisk
	for _, n := range s.Nodes {
		for _, d := range n.FullDisks {
			at := slices.IndexFunc(all, func(known fullDisk) bool { return shared && known.Size == d.Size })
			if at < 0 {
				all = append(all, fullDisk{FullDisk: d, nodes: []string{n.Name}, measured: len(d.Parts) > 0})
				continue
			}
			all[at].nodes = lists.Union(all[at].nodes, []string{n.Name})
			all[at].Parts = slices.Concat(all[at].Parts, d.Parts)
			all[at].measured = all[at].measured && len(d.Parts) > 0
		}
	}

	for _, d := range all {
		out = append(out, d.problem(s))
	}
	return out
}

func (d fullDisk) problem(s state.State) api.Condition {
	state.Plain(&d.Folder)
	text := fmt.Sprintf("the disk of %s %s: %s of %s free in %.80s",
		store.Listed(d.nodes), d.level(), bytesize.Rounded(d.Room()), bytesize.Rounded(d.Size), d.Folder)

	var sizes, steps []string
	for _, p := range d.parts(s) {
		sizes = append(sizes, p.name+" "+bytesize.Rounded(p.size))
		if p.shrink != "" && p.size > d.Size/50 && len(steps) < maxDiskSteps {
			steps = append(steps, p.shrink)
		}
	}
	if len(sizes) > 0 {
		text += " (" + strings.Join(sizes, ", ") + ")"
	}

	next := "free space, or enlarge the disk"
	if len(steps) > 0 {
		next = strings.Join(append(steps, "enlarge the disk"), "; or ")
	}
	if plainName.MatchString(d.LastReserve) {
		next = fmt.Sprintf("databases and commands need room first, so stop what keeps writing (devctl service stop SERVICE), "+
			"and release the last reserve: devctl exec %s -- rm %s; then %s", d.nodes[0], d.LastReserve, next)
	}

	c := api.CodeDiskFull.Of(d.nodes[0], "%s", text).WithNext("%s", next)
	c.Part = d.label()
	return c
}

// label returns the name that the disk has in metrics, or else its folder.
func (d fullDisk) label() string {
	switch d.Folder {
	case path.Dir(api.DataDir):
		return "system"
	case api.VolumesDir:
		return "volumes"
	}
	return fmt.Sprintf("%.80s", d.Folder)
}

func (d fullDisk) level() string {
	switch {
	case d.Full():
		return "is full"
	case d.Low() || d.HoursLeft == 0:
		return "is nearly full"
	}
	return fmt.Sprintf("will be full in about %d h at its present rate", d.HoursLeft)
}

// parts says what fills the disk, the largest first. It leaves out what has less than a hundredth of it.
func (d fullDisk) parts(s state.State) []diskPart {
	if !d.measured { // the missing parts would count as other files
		return nil
	}
	if freed := d.Used - (d.Size - d.Free); freed > d.Size/10 { // it would advise what the user has just done
		return nil
	}

	var search string
	if plainName.MatchString(d.Folder) { // du stays on one file system, so it must start at the mount point of this one
		const text = "find the other files: devctl exec %s -- sh -c 'du -xh --threshold=100M $(stat -c %%m %s)'"
		search = fmt.Sprintf(text, d.nodes[0], d.Folder)
	}
	all := []diskPart{{name: "other files", shrink: search, size: d.Used}}
	for _, reported := range d.Parts {
		p := describePart(s, d.nodes[0], reported)
		at := slices.IndexFunc(all, func(known diskPart) bool { return known.name == p.name })
		if at < 0 {
			at = len(all)
			all = append(all, p)
		}
		all[at].size += reported.Size
		all[0].size -= reported.Size
	}

	all = lists.Filter(all, func(p diskPart) bool { return p.size > d.Size/100 })
	slices.SortStableFunc(all, func(a, b diskPart) int { return cmp.Compare(b.size, a.size) })
	return all[:min(len(all), maxDiskParts)]
}

// describePart returns a part without its size.
func describePart(s state.State, node string, p api.DiskPart) diskPart {
	if !plainName.MatchString(p.Name) {
		p.Name = ""
	}
	if name, shrink := kinds.DiskUser(p); name != "" {
		return diskPart{name: name, shrink: shrink}
	}

	switch named := p.Name != ""; {
	case p.Kind == api.DiskVolume && named:
		return diskPart{name: "volume " + p.Name, shrink: shrinkVolume(s, node, p.Name)}
	case p.Kind == api.DiskVolume:
		return diskPart{name: "other volumes", shrink: "find a volume to delete: devctl volume list"}
	case p.Kind == api.DiskContainer && named:
		shrink := fmt.Sprintf("discard what %s has written outside its volumes: devctl service restart %[1]s", p.Name)
		return diskPart{name: "files in the containers of " + p.Name, shrink: shrink}
	case p.Kind == api.DiskContainer, p.Kind == api.DiskImages:
		return diskPart{name: "images"}
	case p.Kind == api.DiskLogs && named:
		return diskPart{name: "logs", shrink: fmt.Sprintf("empty the largest log: devctl exec %s -- truncate -s 0 %s", node, p.Name)}
	case p.Kind == api.DiskLogs:
		return diskPart{name: "logs"}
	case p.Kind == api.DiskBackups:
		return diskPart{name: "backups", shrink: shrinkBackups(s, node)}
	}
	return diskPart{name: "devctl's own files"}
}

// shrinkVolume names a command that works while the volume's service is down. The shell is the node's, because an image
// may have none, or an entrypoint that would take the command for its arguments.
func shrinkVolume(s state.State, node, volume string) string {
	if s.Deployment == nil {
		return ""
	}

	services := s.Target().Services
	for _, server := range kinds.DatabaseServers(services) {
		if server.Volume.Name == volume { // deleting its files would destroy it
			return "drop data in the database: devctl service connect " + server.Service.Name
		}
	}

	var used bool
	for _, service := range api.VolumeUsers(services) {
		for _, v := range service.Volumes {
			if v.Name == volume && !v.ReadOnly {
				return fmt.Sprintf("delete files in %s: devctl exec %s -- sh", units.VolumeFolder(volume), node)
			}
			used = used || v.Name == volume
		}
	}
	if used {
		return ""
	}
	return "delete the unused volume: devctl volume delete " + volume
}

func shrinkBackups(s state.State, node string) string {
	if s.Deployment == nil || s.Deployment.Backups.Folder == "" {
		return "delete older backups: devctl backup prune"
	}
	return fmt.Sprintf("find the backups from before the bucket: devctl exec %s -- du -h -d 1 %s", node, api.NodeBackupsDir(""))
}
