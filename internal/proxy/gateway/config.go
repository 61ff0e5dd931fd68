// Package gateway leads ports of 127.0.0.1 into a local stack whose network this machine cannot reach.
// docs/dev/decisions/laptops.md has the reasons.
package gateway

import (
	"fmt"
	"math"
	"net/netip"
	"slices"

	"devctl/internal/base/dial"
)

// Loopback is the only address at which ports are published.
var Loopback = netip.AddrFrom4([4]byte{127, 0, 0, 1})

// Protocol is what a port carries.
type Protocol string

// The protocols.
const (
	TCP     Protocol = "tcp"
	UDP     Protocol = "udp"
	Cluster Protocol = "cluster" // TCP to the Redis Cluster, whose replies contain addresses
	Tunnel  Protocol = "tunnel"  // TCP for devctl, which names a target in each connection
)

// Transport returns "tcp" or "udp".
func (p Protocol) Transport() string {
	if p == UDP {
		return "udp"
	}
	return "tcp"
}

// Target is something in the stack that clients connect to.
type Target struct {
	Address  netip.AddrPort `json:"address"`
	Protocol Protocol       `json:"protocol"`
}

// Port is a published target. Local is its number on the loopback, and in the gateway's container.
type Port struct {
	Target
	Local uint16 `json:"local"`
}

// Outside returns where clients connect.
func (p Port) Outside() netip.AddrPort { return netip.AddrPortFrom(Loopback, p.Local) }

// Collides reports whether two ports need the same socket.
func (p Port) Collides(other Port) bool {
	return p.Local == other.Local && p.Protocol.Transport() == other.Protocol.Transport()
}

// Network is a stack's network.
type Network struct {
	Prefix   netip.Prefix `json:"prefix"`
	Endpoint netip.Addr   `json:"endpoint"`
}

// Engine returns the address of Docker's machine.
func (n Network) Engine() netip.Addr { return n.Prefix.Addr().Next() }

// Gateway returns the address of the stack's gateway. Nodes have higher ones, and Docker gives away the lowest ones.
func (n Network) Gateway() netip.Addr { return n.freeAddress(9) }

// Router returns the address of the router for hosts.
func (n Network) Router() netip.Addr { return n.freeAddress(7) }

// freeAddress returns the address at an offset, or the one before it if the endpoint is there.
func (n Network) freeAddress(offset byte) netip.Addr {
	bytes := n.Prefix.Addr().As4()
	bytes[3] += offset
	address := netip.AddrFrom4(bytes)
	if address == n.Endpoint {
		return address.Prev()
	}
	return address
}

// admits reports whether a client is outside the stack. A service must not use the gateway to avoid its node's rules.
func (n Network) admits(client netip.Addr) bool {
	return client == n.Engine() || !n.Prefix.Contains(client)
}

// Config defines the gateway of a stack.
type Config struct {
	Network Network `json:"network"`
	Ports   []Port  `json:"ports"` // the tunnel first
	// Token opens the tunnel. With Docker Desktop, each container can connect to the loopback of the laptop.
	Token string `json:"token"`
	// CA is the stack's (PEM), if clients of the Redis Cluster can use TLS.
	CA string `json:"ca,omitempty"`
}

const (
	tunnelPort = 9440
	// Docker on a Mac may not be allowed to publish a privileged port, so 22 becomes 8022.
	firstUnprivileged, privilegedShift = 1024, 8000
	// portStep is the distance between attempts. A second stack has 8180 where the first one has 8080.
	portStep = 100
)

// Targets returns those of all ports.
func (c Config) Targets() (all []Target) {
	for _, p := range c.Ports {
		all = append(all, p.Target)
	}
	return all
}

// With returns the config with a tunnel, and with ports for exactly these targets. Existing ports stay as they are.
// A new one gets the number of its target, unless that is taken.
func (c Config) With(targets []Target, taken func(Port) bool) (Config, error) {
	tunnel := Target{netip.AddrPortFrom(c.Network.Gateway(), tunnelPort), Tunnel}
	missing := append([]Target{tunnel}, targets...)
	c.Ports = slices.DeleteFunc(slices.Clone(c.Ports), func(p Port) bool { return !slices.Contains(missing, p.Target) })
	// All targets try their own number before any tries another one.
	for attempt := 0; len(missing) > 0; attempt++ {
		if attempt > math.MaxUint16/portStep {
			return c, fmt.Errorf("no port of %s is free for %s", Loopback, missing[0].Address)
		}
		var left []Target
		for _, target := range missing {
			port := Port{target, candidate(target.Address.Port(), attempt)}
			switch {
			case slices.ContainsFunc(c.Ports, func(p Port) bool { return p.Target == target }):
			case port.Local < firstUnprivileged, slices.ContainsFunc(c.Ports, port.Collides), taken(port):
				left = append(left, target)
			case target == tunnel:
				c.Ports = slices.Insert(c.Ports, 0, port)
			default:
				c.Ports = append(c.Ports, port)
			}
		}
		missing = left
	}
	return c, nil
}

// candidate returns the number to try for a port. After the highest one, it continues with the lowest.
func candidate(port uint16, attempt int) uint16 {
	if port < firstUnprivileged && attempt > 0 {
		port += privilegedShift - portStep
	}
	return port + uint16(attempt*portStep)
}

// Inside returns where the gateway listens for a port.
func (c Config) Inside(p Port) netip.AddrPort {
	return netip.AddrPortFrom(c.Network.Gateway(), p.Local)
}

// Route returns how this machine uses the gateway.
func (c Config) Route() dial.Route {
	route := dial.Route{
		Network: c.Network.Prefix,
		Token:   c.Token,
		TCP:     map[netip.AddrPort]netip.AddrPort{},
		UDP:     map[netip.AddrPort]netip.AddrPort{},
	}
	for _, p := range c.Ports {
		switch p.Protocol {
		case Tunnel:
			route.Tunnel = p.Outside()
		case UDP:
			route.UDP[p.Address] = p.Outside()
		default:
			route.TCP[p.Address] = p.Outside()
		}
	}
	return route
}
