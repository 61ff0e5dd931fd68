package haproxy

import (
	"fmt"
	"slices"
	"strings"

	"devctl/internal/base/lists"
)

// Routes is what the programs of a node must know about a proxy's configuration. They arrive next to it, in a file.
type Routes struct {
	Published []int            `json:"published,omitempty"` // ports for clients outside the stack
	Pools     [][]string       `json:"pools,omitempty"`     // the addresses (host:port) that share the clients of a port
	HTTP      []string         `json:"http,omitempty"`      // the addresses that get HTTP requests
	Users     map[int][]string `json:"users,omitempty"`     // backends whose services use a database, by its port
	Databases []Database       `json:"databases,omitempty"`
	Slots     map[int]Route    `json:"slots,omitzero"` // by port; nil if it has no range of Servers
}

// RoutesFile returns the path of the proxy's Routes.
func (p Proxy) RoutesFile() string { return p.file("routes.json") }

func routesOf(f Front, listeners []Listener, servers Servers) Routes {
	r := Routes{Published: f.ports(), Users: map[int][]string{}, Slots: servers.Routes}
	addBackend := func(name string, instances []Instance, databases []int) {
		r.HTTP = append(r.HTTP, addressesOf(instances)...)
		for _, port := range databases {
			r.Users[port] = append(r.Users[port], name)
		}
	}

	for _, s := range f.served() {
		addBackend(s.backend(), s.Instances, s.Databases)
	}
	for _, l := range listeners {
		r.Published = append(r.Published, l.Published...)
		if l.HTTP {
			addBackend(l.backend(), l.Instances, l.Databases)
		}
		if l.PrimaryPort > 0 {
			r.Databases = append(r.Databases, l.database())
		} else if len(l.Instances) > 1 && l.Last == 0 {
			r.Pools = append(r.Pools, addressesOf(l.Instances))
		}
	}

	r.HTTP = lists.Union(r.HTTP)
	return r
}

func addressesOf(instances []Instance) (addresses []string) {
	for _, i := range instances {
		addresses = append(addresses, fmt.Sprint(i.Addr, ":", i.checkedPort()), fmt.Sprint(i.Addr, ":", i.Port))
	}
	return slices.Compact(addresses)
}

// Neighbours returns the other addresses that share their clients with one of these.
func (r Routes) Neighbours(own []string) (others []string) {
	for _, pool := range r.Pools {
		if rest := lists.Without(pool, own); len(rest) < len(pool) {
			others = append(others, rest...)
		}
	}
	return others
}

// HTTPPorts returns the ports at a node's address that get HTTP requests.
func (r Routes) HTTPPorts(node string) (ports []string) {
	for _, address := range r.HTTP {
		if port, here := strings.CutPrefix(address, node+":"); here {
			ports = append(ports, port)
		}
	}
	return ports
}
