package routes

import (
	"slices"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/proxy/haproxy"
	"devctl/units"
)

// setup is what the proxies on the nodes of one role lead to.
type setup struct {
	front     haproxy.Front
	services  []haproxy.Listener
	databases []haproxy.Listener
	servers   haproxy.Servers
	shared    []api.File // for other programs of the node
}

// forDataNodes returns what remains of a worker's setup on a node that only serves its own containers.
func (s setup) forDataNodes(d api.Target, current []api.Assignment) setup {
	return setup{
		services:  unpublished(s.services),
		databases: slices.Concat(toEndpoint(d, current), toServers(d, current, s.servers), atEndpoint(d, toPrimaries(d))),
		shared:    s.shared,
	}
}

// units returns the proxies of these nodes. Those for databases are first, because services need them.
func (s setup) units(d api.Target, nodes []api.Identity) (out []kind.Unit) {
	if len(nodes) == 0 {
		return nil
	}

	var proxies []kind.Unit
	if len(s.databases) > 0 || s.servers.First > 0 {
		files := haproxy.DatabaseFiles(s.databases, s.servers)
		proxies = append(proxies, proxyUnit(d, haproxy.DatabaseUnit, files, "leads to the databases"))
	}
	files := slices.Concat(s.front.ServicesFiles(s.services, haproxy.Servers{}), s.shared)
	proxies = append(proxies, proxyUnit(d, haproxy.ServicesUnit, files, "leads to the stack's own services"))

	for _, n := range nodes {
		for _, proxy := range proxies {
			out = append(out, onNode(proxy, n))
		}
	}
	return out
}

// proxyUnit returns a proxy without a node. Both proxies are one service, so a new image restarts them in the same turn.
func proxyUnit(d api.Target, define func(image, endpoint string) units.Unit, files []api.File, reason string) kind.Unit {
	public := ""
	essentials := []string{haproxy.InText(d.Images.HAProxy)}
	if d.Facts().MappedEndpoint {
		public = d.Endpoint.Address
		essentials = append(essentials, haproxy.InText(public))
	}

	unit := define(d.Images.HAProxy, public)
	a := api.Assignment{Unit: unit.Name, Text: unit.Text, Files: files, Shared: api.Share(files), Service: api.ServiceProxy, Reloads: true}
	return kind.Unit{Assignment: a, Image: d.Images.HAProxy, Essentials: essentials, Reason: reason}
}

func onNode(u kind.Unit, n api.Identity) kind.Unit {
	u.Node = n.Name
	return u
}
