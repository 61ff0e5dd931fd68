package scheduler

import (
	"slices"

	"devctl/api"
)

// Locality says where a service finds the data that several nodes have. The zero value means that it has none.
type Locality struct {
	Volume  string   // its node has all of it
	Unready []string // nodes that are not known to have all of it now
	Filling []string // nodes that still fetch it, so they are not worth waiting for
}

// hasData reports whether a node is known to have all such data of an instance.
func (p *Schedule) hasData(i *Instance, n api.Identity) bool {
	return !slices.Contains(p.locality[i.Service.Name].Unready, n.Name)
}

// strands reports whether an instance with such data could serve on another node, but not on this one.
func (p *Schedule) strands(i *Instance, n api.Identity) bool {
	data, has := p.locality[i.Service.Name]
	if !has || len(i.Service.Volumes) > 0 {
		return false
	}
	late := slices.Contains(data.Filling, n.Name) || slices.Contains(p.d.Silent, n.Name)
	serves := func(other api.Identity) bool { return p.open(other) && p.hasData(i, other) }
	return late && slices.ContainsFunc(p.nodes[i.Service.Name], serves)
}
