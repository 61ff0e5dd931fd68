package scheduler

import (
	"fmt"
	"hash/crc32"
	"slices"

	"devctl/api"
)

// Tenants share the nodes with the services of a deployment.
type Tenants struct {
	Servers  []Server
	Held     func(node string) int64 // bytes of memory that are taken before any instance gets some
	Ports    map[int]string          // that are taken on all nodes, and by whom
	Locality map[string]Locality     // by service
}

// Server is a service whose instances are copies of the same data. They never move, and may start spare nodes.
type Server struct {
	Service api.Service // with one port and one volume
	Index   int         // among the servers of the deployment
	Memory  int64       // for the data of each copy
	PerNode int         // the most copies on one node; 0 means any number
	Seed    string      // differs from that of all earlier servers
}

// Copy returns the service of one copy, which has its own volume.
func (s Server) Copy(number int) api.Service {
	if number > 1 {
		s.Service.Volumes = slices.Clone(s.Service.Volumes)
		s.Service.Volumes[0].Name = api.CopyVolume(s.Service.Name, number)
	}
	return s.Service.OfInstance(number)
}

// scattered returns a port that no other copy is likely to have had. Whatever manages failovers may still know a deleted
// copy, and would make the next one at its address a replica of the wrong server.
func (s Server) scattered(number int) int {
	const half = (api.LastInstancePort - api.FirstInstancePort) / 2 // the middle one, which leaves room on both sides
	return api.FirstInstancePort + half/2 + int(crc32.ChecksumIEEE(fmt.Append(nil, s.Seed, number))%half)
}

// copiesApart is how many copies of a server are worth a node each. More copies may share nodes.
const copiesApart = 3

// needsSpare reports whether a new copy of a server should wait for another spare. It does if its node is too full or has
// another copy, unless its data is already there.
func (p *Schedule) needsSpare(i *Instance) bool {
	helps := func(n api.Identity) bool { return !slices.Contains(p.d.Nodes, n) && p.d.Sizes[n.Name] >= i.Reserved() }
	if i.Server == nil || p.volumes[i.Service.Volumes[0].Name] != "" || !slices.ContainsFunc(p.d.Spares, helps) {
		return false
	}
	node := i.Node.Name
	return p.d.Sizes[node]-p.reserved[node] < i.Reserved() || i.Number <= copiesApart && p.instances[spot{service: i.Service.Name, node: node}] > 0
}
