package api

import "net/netip"

// Ports of the nodes that run services.
const (
	TunnelPort = 4789 // UDP; carries the packets between instances on different nodes
	// NamesPort is that of the name server for the node's own containers, with TCP and UDP. The agent listens at another address, so
	// they share a number, and services can publish all others.
	NamesPort = AgentPort
)

// DefaultNetwork is the network of a service that names none.
const DefaultNetwork = "default"

// Network says which services a service reaches, and which names its containers know.
type Network struct {
	// Joins contains its networks, each with its aliases there. It only reaches services that share one. nil: DefaultNetwork.
	Joins    map[string][]string     `json:"joins,omitempty"`
	Hostname string                  `json:"hostname,omitempty"` // of all its containers; "": the instance's name
	Links    map[string]string       `json:"links,omitempty"`    // services, by a name that only this service knows
	Hosts    map[string][]netip.Addr `json:"hosts,omitempty"`    // more lines of /etc/hosts
	Search   []string                `json:"search,omitempty"`   // domains in /etc/resolv.conf
	Options  []string                `json:"options,omitempty"`  // of /etc/resolv.conf
}

// IsZero reports whether the service has no settings for its network.
func (n Network) IsZero() bool {
	return len(n.Joins)+len(n.Hostname)+len(n.Links)+len(n.Hosts)+len(n.Search)+len(n.Options) == 0
}
