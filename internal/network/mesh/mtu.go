package mesh

import (
	"net"
	"net/netip"
	"slices"
	"strings"
)

const (
	ethernetMTU  = 1500
	vxlanHeaders = 50
)

// tunnelMTU returns the size of the packets that fit into the tunnel of the node with this address. Its link may be a
// tunnel too.
func tunnelMTU(node netip.Addr) int {
	isOwn := func(a net.Addr) bool { return strings.HasPrefix(a.String(), node.String()+"/") }
	links, _ := net.Interfaces() // without them, the usual size is the best guess
	for _, link := range links {
		if addresses, _ := link.Addrs(); slices.ContainsFunc(addresses, isOwn) {
			return min(link.MTU, ethernetMTU) - vxlanHeaders
		}
	}
	return ethernetMTU - vxlanHeaders
}
