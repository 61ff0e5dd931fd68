package dial

import (
	"net/netip"
	"slices"
	"sync"
)

// Route is the way into a network that this machine only reaches through a gateway.
type Route struct {
	Network netip.Prefix
	Tunnel  netip.AddrPort
	Token   string // opens the tunnel
	// TCP and UDP say where other programs reach addresses in the network.
	TCP, UDP map[netip.AddrPort]netip.AddrPort
}

// routes apply to the whole process, as those of the kernel do.
var routes struct {
	sync.RWMutex
	all []Route
}

// SetRoute adds or replaces the route to a network.
func SetRoute(route Route) {
	routes.Lock()
	defer routes.Unlock()
	others := slices.DeleteFunc(routes.all, func(r Route) bool { return r.Network.Overlaps(route.Network) })
	routes.all = append(others, route)
}

func routeTo(address netip.Addr) (Route, bool) {
	routes.RLock()
	defer routes.RUnlock()
	for _, route := range routes.all {
		if route.Network.Contains(address) {
			return route, true
		}
	}
	return Route{}, false
}

// Published returns where other programs on this machine reach a port of a stack. network is "tcp" or "udp". For the
// port 0, it only translates the host.
func Published(network, host string, port int) (string, int) {
	address, _ := netip.ParseAddr(host) // a name has no route
	route, found := routeTo(address)
	if found && port == 0 {
		return route.Tunnel.Addr().String(), 0
	}
	ports := route.TCP
	if network == "udp" {
		ports = route.UDP
	}
	if local, found := ports[netip.AddrPortFrom(address, uint16(port))]; found {
		return local.Addr().String(), int(local.Port())
	}
	return host, port
}
