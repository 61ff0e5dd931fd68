package components

import (
	"slices"

	"devctl/api"
)

// Protocol is the protocol of a rule.
type Protocol string

// The protocols that nodes speak.
const (
	TCP  Protocol = "tcp"
	UDP  Protocol = "udp"
	VRRP Protocol = "vrrp" // IP protocol 112: it has no ports
)

// Rule allows connections to the nodes of a role. Everything else is blocked.
type Rule struct {
	Name string // unique among the rules of its role, for example etcd-from-data
	Role api.Role
	// From is the role of the allowed nodes. If it is empty, CIDRs are the allowed networks.
	From     api.Role
	CIDRs    []string
	Protocol Protocol
	// First and Last are the first and the last port, or zero if the protocol has no ports.
	First, Last int
}

// EgressOf returns the destinations that the firewall must open for the controllers or the services on a role's nodes.
// It leaves out the ports that are open to all addresses already.
func (a NetworkArgs) EgressOf(role api.Role, open ...api.PortRange) []api.Destination {
	all := a.Egress
	switch {
	case role == api.RoleMain:
		all = a.MainEgress
	case role == api.RoleData && !a.Disks:
		return nil
	}

	return slices.DeleteFunc(slices.Clone(all), func(d api.Destination) bool {
		return len(d.To) == 0 || slices.Contains(open, d.Ports)
	})
}
