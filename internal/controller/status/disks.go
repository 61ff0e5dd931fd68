package status

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/bytesize"
	"devctl/internal/controller/state"
	"devctl/internal/controller/store"
)

// fullDisk is a nearly full disk with the nodes that use it. Those of a local stack share one.
type fullDisk struct {
	api.FullDisk
	nodes []string
}

// diskProblems returns the disks that are nearly full.
func diskProblems(s state.State) (out api.Conditions) {
	shared := s.Deployment != nil && !s.Deployment.Facts().Remote
	var all []fullDisk
	for _, n := range s.Nodes {
		for _, d := range n.FullDisks {
			at := slices.IndexFunc(all, func(known fullDisk) bool { return shared && known.Size == d.Size })
			if at < 0 {
				all = append(all, fullDisk{d, []string{n.Name}})
				continue
			}
			all[at].add(n.Name, d.Contents)
		}
	}
	for _, d := range all {
		out = append(out, d.problem())
	}
	return out
}

// add adds another node that uses the disk.
func (d *fullDisk) add(node string, its *api.DiskContents) {
	if !slices.Contains(d.nodes, node) {
		d.nodes = append(d.nodes, node)
	}
	if d.Contents == nil || its == nil {
		d.Contents = nil // the missing part would count as other files
		return
	}
	d.Contents = &api.DiskContents{
		Volumes: d.Contents.Volumes + its.Volumes, Databases: d.Contents.Databases + its.Databases,
		Images: d.Contents.Images + its.Images, Backups: d.Contents.Backups + its.Backups, Logs: d.Contents.Logs + its.Logs,
	}
}

func (d fullDisk) problem() api.Condition {
	level := "nearly full"
	if d.Free < 1<<20 {
		level = "full"
	}
	state.Plain(&d.Folder)
	text := fmt.Sprintf("the disk of %s is %s: %s of %s free in %.80s",
		store.Listed(d.nodes), level, bytesize.Rounded(d.Free), bytesize.Rounded(d.Size), d.Folder)
	if parts := d.parts(); len(parts) > 0 {
		text += "; it holds " + strings.Join(parts, ", ")
	}
	return api.CodeDiskFull.Of(d.nodes[0], "%s", text).WithNext("free space, or enlarge the disk")
}

// parts says what fills the disk, the largest first. It leaves out what has less than a hundredth of it.
func (d fullDisk) parts() (out []string) {
	c := d.Contents
	if c == nil {
		return nil
	}
	type part struct {
		name string
		size int64
	}
	others := d.Size - d.Free - c.Volumes - c.Databases - c.Images - c.Backups - c.Logs
	all := []part{
		{"volumes", c.Volumes}, {"databases", c.Databases}, {"images", c.Images},
		{"backups", c.Backups}, {"logs", c.Logs}, {"other files", others},
	}
	slices.SortStableFunc(all, func(a, b part) int { return cmp.Compare(b.size, a.size) })
	for _, p := range all {
		if p.size > d.Size/100 {
			out = append(out, bytesize.Rounded(p.size)+" of "+p.name)
		}
	}
	return out
}
