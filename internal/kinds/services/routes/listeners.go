package routes

import (
	"cmp"

	"devctl/api"
	"devctl/internal/kinds/scheduler"
	"devctl/internal/proxy/haproxy"
)

// listeners returns the ports of the services, each with its instances. If a service takes over a published port, the port
// leads to the instances of both.
func listeners(all []scheduler.Instance, trusted []string) []haproxy.Listener {
	table := listenerTable{
		trusted:     trusted,
		byTarget:    map[servicePort]int{},
		byPublished: map[int]int{},
		routes:      map[listenerRoute]bool{},
	}
	for _, i := range all {
		for _, port := range i.Service.Ports {
			table.add(i, port)
		}
	}
	return table.listeners
}

// listenerTable collects listeners. Its maps have their indexes.
type listenerTable struct {
	trusted     []string
	listeners   []haproxy.Listener
	byTarget    map[servicePort]int
	byPublished map[int]int
	routes      map[listenerRoute]bool
}

type servicePort struct {
	service string
	port    int
}

type listenerRoute struct {
	listener int
	server   haproxy.Instance
}

// add makes one port of an instance reachable.
func (t *listenerTable) add(i scheduler.Instance, port api.ServicePort) {
	nodePort := i.Reach.Ports[port.Target]
	name := serverName(i.Service.Name, i.Number, i.Node.Name, nodePort)
	server := haproxy.Instance{Name: name, Addr: i.Node.Address, Port: nodePort, Retiring: i.Reach.Retiring}
	if !i.Unchecked {
		server.ReadyPort = i.Reach.ReadyPorts[port.Target]
	}

	at := t.findOrCreate(i, port.Target)
	l := &t.listeners[at]
	l.HTTP = l.HTTP || port.HTTP || onlyServesSites(i.Service, port.Target)
	l.HTTP2 = l.HTTP2 || port.HTTP2
	l.StopGrace = max(l.StopGrace, i.Service.StopGrace)
	t.route(at, server, i.Service.Certificate)

	if publisher, taken := t.byPublished[port.Published]; taken {
		t.route(publisher, server, i.Service.Certificate)
	} else if port.Published > 0 {
		l.Published = append(l.Published, port.Published)
		t.byPublished[port.Published] = at
	}
}

// findOrCreate returns the index of the listener for a port of the instance's service.
func (t *listenerTable) findOrCreate(i scheduler.Instance, port int) int {
	target := servicePort{i.Service.Name, port}
	if _, found := t.byTarget[target]; !found {
		l := haproxy.Listener{Service: i.Service.Name, Address: i.Reach.Address, Port: port, Trusted: t.trusted}
		t.byTarget[target] = len(t.listeners)
		t.listeners = append(t.listeners, l)
	}
	return t.byTarget[target]
}

// route adds a server to a listener, unless that has it. The first certificate stays.
func (t *listenerTable) route(at int, server haproxy.Instance, certificate string) {
	l := &t.listeners[at]
	l.Certificate = cmp.Or(l.Certificate, certificate)

	route := listenerRoute{at, server}
	if !t.routes[route] {
		t.routes[route] = true
		l.Instances = append(l.Instances, server)
	}
}
