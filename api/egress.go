package api

import (
	"fmt"
	"net/netip"

	"devctl/internal/base/lists"
)

// PortRange is one port, or several in a row.
type PortRange struct {
	First int  `json:"first"`
	Last  int  `json:"last"`
	UDP   bool `json:"udp,omitempty"`
}

// Protocol returns tcp or udp.
func (p PortRange) Protocol() string {
	if p.UDP {
		return "udp"
	}
	return "tcp"
}

// Numbers returns the ports without their protocol: 443, or 9000-9100.
func (p PortRange) Numbers() string {
	if p.First == p.Last {
		return fmt.Sprint(p.First)
	}
	return fmt.Sprint(p.First, "-", p.Last)
}

// String returns the ports as a spec names them: 443, or 9000-9100/udp.
func (p PortRange) String() string {
	if p.UDP {
		return p.Numbers() + "/udp"
	}
	return p.Numbers()
}

// Overlaps reports whether both have a port in common.
func (p PortRange) Overlaps(q PortRange) bool {
	return p.UDP == q.UDP && p.First <= q.Last && q.First <= p.Last
}

// Destination is where containers can connect outside the stack.
type Destination struct {
	Ports PortRange      `json:"ports"`
	To    []netip.Prefix `json:"to,omitempty"`
}

// CIDRs returns To as text.
func (d Destination) CIDRs() (out []string) {
	return lists.Map(d.To, netip.Prefix.String)
}
