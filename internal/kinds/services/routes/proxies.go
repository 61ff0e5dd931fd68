package routes

import (
	"slices"
	"sync"

	"devctl/api"
	"devctl/internal/base/version"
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
func (s setup) forDataNodes(d api.Deployment, current []api.Assignment) setup {
	return setup{
		services:  unpublished(s.services),
		databases: slices.Concat(toEndpoint(d, current), toServers(d, current, s.servers), atEndpoint(d, toPrimaries(d))),
		shared:    s.shared,
	}
}

// units returns the proxies of these nodes. Those for databases are first, because they take over ports from the others.
func (s setup) units(d api.Deployment, current []api.Assignment, nodes []api.Identity) (out []kind.Unit) {
	forDatabases := sync.OnceValue(func() kind.Unit {
		return proxyUnit(d, haproxy.DatabaseUnit, haproxy.DatabaseFiles(s.databases, s.servers), "leads to the databases")
	})
	forServices := sync.OnceValue(func() kind.Unit { return s.servicesUnit(d, s.services, haproxy.Servers{}) })
	forBoth := sync.OnceValue(func() kind.Unit { return s.servicesUnit(d, slices.Concat(s.services, s.databases), s.servers) })

	for _, n := range nodes {
		switch {
		case len(s.databases) == 0 && s.servers.First == 0:
			out = append(out, onNode(forServices(), n))
		case keepsOneProxy(d, current, n.Name):
			out = append(out, onNode(forBoth(), n))
		default:
			out = append(out, onNode(forDatabases(), n), onNode(forServices(), n))
		}
	}
	return out
}

// keepsOneProxy reports whether the agent of a node may be too old to look after a proxy for databases.
func keepsOneProxy(d api.Deployment, current []api.Assignment, node string) bool {
	if release, known := d.Releases[node]; known {
		return version.DatabaseProxy.MissingIn(release)
	}
	has := func(p haproxy.Proxy) bool {
		return slices.ContainsFunc(current, func(a api.Assignment) bool { return a.Node == node && a.Unit == p.Unit() })
	}
	return slices.Contains(d.Silent, node) && has(haproxy.ServicesProxy) && !has(haproxy.DatabaseProxy)
}

func (s setup) servicesUnit(d api.Deployment, listeners []haproxy.Listener, servers haproxy.Servers) kind.Unit {
	files := slices.Concat(s.front.ServicesFiles(listeners, servers), s.shared)
	return proxyUnit(d, haproxy.ServicesUnit, files, "leads to the stack's own services")
}

// proxyUnit returns a proxy without a node. Both proxies are one service, so a new image restarts them in the same turn.
func proxyUnit(d api.Deployment, define func(image, endpoint string) units.Unit, files []api.File, reason string) kind.Unit {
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
