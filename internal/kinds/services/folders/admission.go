package folders

import (
	"fmt"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/scheduler"
)

// obstacles returns why the folders cannot be deployed, or would lose their last complete copy.
func obstacles(d api.Target, current []api.Assignment) (out []string) {
	all := planned(d, current)
	if names := api.FolderNames(d.Services...); len(names) > api.MaxFolders {
		return []string{fmt.Sprintf("%d folders are replicated, must be at most %d", len(names), api.MaxFolders)}
	}
	for _, f := range all {
		switch {
		case f.Image == "" && len(d.Apps.Names) > 0:
			const text = "%s is the stack's first replicated folder (the stack's owner must have `%s: {}` in the spec, and run `devctl up`)"
			out = append(out, fmt.Sprintf(text, f.Name, Setting))
		case f.Image == "":
			out = append(out, fmt.Sprintf("%s is the stack's first replicated folder (an admin must run `devctl up`, which adds its image)", f.Name))
		case len(d.FolderNodes()) == 0:
			out = append(out, fmt.Sprintf("folder %s needs disks (devctl:nodes.data.disk)", f.Name))
		default:
			out = append(out, loses(d, f)...)
		}
		for _, s := range d.Services {
			if wanted(d, f.Name) && scheduler.Mounts(s.Volumes, f.Name) {
				out = append(out, fmt.Sprintf("%s mounts %s as a plain volume, but it is replicated for other services", s.Name, f.Name))
			}
			if slices.ContainsFunc(s.Ports, func(p api.ServicePort) bool { return p.Published == f.Port }) {
				out = append(out, fmt.Sprintf("%s publishes port %d, which the copies of folder %s use", s.Name, f.Port, f.Name))
			}
		}
	}
	return out
}

// loses returns a sentence if the deployment takes away the files of a folder.
func loses(d api.Target, f api.Folder) []string {
	stays := func(node string) bool {
		return kind.HasNode(d.FolderNodes(), node)
	}
	if !f.Founded {
		if node, disk := api.SplitLocation(d.Volumes[f.Name]); node != "" && (!stays(node) || disk != d.Disks[node].ID) {
			return []string{fmt.Sprintf("the files of folder %s are only on a disk of %s, which would not be part of the stack", f.Name, node)}
		}
		return nil
	}
	if f.Writer != "" && !stays(f.Writer) && !lost(f) {
		return []string{fmt.Sprintf("the database %q in folder %s is only intact on %s, which would not be part of the stack", f.Database, f.Name, f.Writer)}
	}
	var leaving []string
	for _, c := range f.Copies {
		switch {
		case c.Ready() && stays(c.Node):
			return nil
		case c.Complete && !stays(c.Node):
			leaving = append(leaving, c.Node)
		}
	}
	if len(leaving) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("folder %s would lose its last complete copy with %s (wait until `devctl status` shows another one)", f.Name, strings.Join(leaving, " and "))}
}
