package schedule

import (
	"slices"

	"devctl/api"
)

// reserveFolders keeps the ports of the replicated folders from the instances.
func (p *Schedule) reserveFolders() {
	for _, f := range p.d.Folders {
		p.users[nodePort{port: f.Port}] = f.Name
	}
}

// hasFolders reports whether a node is known to have complete copies of all replicated folders of an instance.
func (p *Schedule) hasFolders(i *Instance, n api.Identity) bool {
	return !slices.ContainsFunc(i.Service.Folders, func(v api.Volume) bool { return !p.d.Folders.Named(v.Name).On(n.Name).Ready() })
}

// strands reports whether an instance with replicated folders could serve on another node, but not on this one. While a new folder
// gets its first copies, instances wait for theirs: otherwise they would all start on one node.
func (p *Schedule) strands(i *Instance, n api.Identity) bool {
	if len(i.Service.Folders) == 0 || len(i.Service.Volumes) > 0 {
		return false
	}
	fills := slices.ContainsFunc(i.Service.Folders, func(v api.Volume) bool {
		f := p.d.Folders.Named(v.Name)
		return f.Spread && !f.On(n.Name).Complete
	})
	return (fills || slices.Contains(p.d.Silent, n.Name)) &&
		slices.ContainsFunc(p.nodes[i.Service.Name], func(other api.Identity) bool { return p.open(other) && p.hasFolders(i, other) })
}

// folderHome returns the node that has the volume of a service's first replicated folder, or "". Its copy is complete.
func (p *Schedule) folderHome(s api.Service) string {
	if len(s.Folders) == 0 {
		return ""
	}
	return p.volumes[s.Folders[0].Name]
}
