package mesh

import (
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"devctl/api"
	"devctl/internal/network/netstate"
	"devctl/units"
)

const (
	bridge = "podman0"
	tunnel = "devctl0"
)

// fill replaces the constants in rules.
var fill = strings.NewReplacer("$bridged", units.BridgeNetwork, "$bridge", bridge, "$tunnel", tunnel, "$vxlan", strconv.Itoa(api.TunnelPort),
	"$services", units.ServiceNetwork, "$instances", units.InstanceNetwork, "$gateway", units.Gateway, "$resolver", resolver,
	"$dns", strconv.Itoa(api.NamesPort)).Replace

// nodeRules is the format of a node's table, with the stack's network and the node's address. The sender's node checks each connection.
const nodeRules = `table ip devctl_network
delete table ip devctl_network
table ip devctl_network {
	set proxied { type ipv4_addr . inet_proto . inet_service; }
	set node_ports { type inet_service; }
	map services { type ipv4_addr : verdict; }
	map members { type ipv4_addr : verdict; }
	chain refuse {
		meta l4proto tcp reject with tcp reset
		reject
	}
	chain direct {
		type nat hook prerouting priority -110
		iifname $bridge ip daddr $services meta l4proto { tcp, udp } ip daddr . meta l4proto . th dport != @proxied ip daddr vmap @services
	}
	# An instance only answers from its own address if the client's is in the same network. podman would give it the gateway's.
	chain source {
		type nat hook postrouting priority 90
	}
	chain containers {
		type filter hook prerouting priority -120
		iifname != $bridge accept
		ct state established,related accept
		ip daddr %[1]s udp dport $vxlan goto refuse
	}
	chain closed {
		ip daddr != $gateway ip daddr { $services, $instances, $bridged } goto refuse
		ip daddr %[1]s meta l4proto { tcp, udp } th dport @node_ports goto refuse
	}
	# Only nodes send through the tunnel, and it only leads to instances.
	chain input {
		type filter hook input priority 0
		iifname $tunnel ct state != { established, related } drop
		udp dport $vxlan ip saddr %[1]s ip daddr %[2]s accept
		udp dport $vxlan ip daddr != $services drop
	}
	chain forward {
		type filter hook forward priority 0
		ct state established,related accept
		iifname $tunnel ip daddr != $instances drop
		iifname != { $bridge, $tunnel } ip daddr $instances drop
	}
}
`

// openBridge lets containers send frames to each other. closeBridge only leaves them the way through the node's rules.
const (
	openBridge  = "table bridge devctl_network\ndelete table bridge devctl_network\n"
	closeBridge = openBridge + "table bridge devctl_network { chain forward { type filter hook forward priority 0; policy drop; }; }\n"
)

// rules returns the input for nft on a node with these containers.
func (m Map) rules(node netip.Addr, containers []container, down map[netip.Addr]bool) string {
	var b strings.Builder
	fmt.Fprintf(&b, fill(nodeRules), m.Stack, node)
	add := func(what, format string, args ...any) {
		fmt.Fprintf(&b, "add "+what+" ip devctl_network "+format+"\n", args...)
	}

	if own := m.Nodes[node]; own.IsValid() {
		add("rule", fill("source ip saddr $bridged ip daddr $instances snat to %s"), own)
	}
	for _, ports := range m.Local {
		add("rule", fill("direct iifname $bridge ip daddr %s tcp dport %d-%d dnat to $gateway"), ports.Address, ports.First, ports.Last)
	}

	if len(m.Egress) > 0 { // what this table accepts must still pass that of units.Firewall
		for _, d := range m.Egress {
			for _, to := range d.To {
				add("rule", "forward ip daddr %s %s dport %s accept", to, d.Ports.Protocol(), d.Ports.Numbers())
			}
		}
		add("rule", fill("forward iifname $bridge ip daddr != { %s, $instances, $bridged } goto refuse"), m.Stack)
	}

	for n, s := range m.Services {
		if len(s.Instances) == 0 {
			continue
		}
		add("chain", "service_%d", n)
		add("element", "services { %s : goto service_%d }", s.Address, n)
		running := s.running(down)
		for at, i := range running {
			add("rule", "service_%d numgen random mod %d 0 dnat to %s", n, len(running)-at, i.Address)
		}
		for _, port := range s.TCP {
			add("element", "proxied { %s . tcp . %d }", s.Address, port)
		}
		for _, port := range s.UDP {
			add("element", "proxied { %s . udp . %d }", s.Address, port)
		}
	}

	if !m.divided() {
		return b.String()
	}
	for _, s := range m.Services {
		for _, i := range s.Instances {
			for _, port := range i.Ports {
				add("element", "node_ports { %d }", port)
			}
		}
	}

	groups := map[string]int{} // of containers with the same networks
	for _, c := range containers {
		if c.Service == nil {
			continue
		}
		key := fmt.Sprintf("%q", slices.Sorted(maps.Keys(c.Service.joins())))
		if groups[key] == 0 {
			groups[key] = len(groups) + 1
			add("chain", "group_%d", groups[key])
			add("rule", "group_%d ip daddr { %s } accept", groups[key], strings.Join(m.reachable(c.Service), ", "))
		}
		for _, address := range []netip.Addr{c.Bridge, c.Address} {
			if address.IsValid() {
				add("element", "members { %s : jump group_%d }", address, groups[key])
			}
		}
	}

	add("rule", "containers ip saddr vmap @members")
	add("rule", "containers goto closed")
	return b.String() + closeBridge
}

// reachable returns the addresses that a service can connect to.
func (m Map) reachable(s *Service) []string {
	out := []string{units.Gateway}
	for _, other := range m.neighbours(s) {
		out = append(out, other.Address.String())
		for _, i := range other.Instances {
			out = append(out, i.Address.String())
		}
	}
	return out
}

// hardwareAddress returns that of a node's tunnel. Other nodes can calculate it, so they send no broadcasts.
func hardwareAddress(node netip.Addr) net.HardwareAddr {
	return append(net.HardwareAddr{2, 0}, node.AsSlice()...)
}

// commands returns those for ip, and those for bridge, on a node with these containers.
func (m Map) commands(node netip.Addr, containers []container) (routes, peers string) {
	var ip, fdb strings.Builder
	fmt.Fprintf(&ip, "link set %s up\n", tunnel)
	for _, other := range slices.SortedFunc(maps.Keys(m.Nodes), netip.Addr.Compare) {
		if other == node {
			fmt.Fprintf(&ip, "address replace %s/32 dev %s\n", m.Nodes[node], tunnel)
			// The address alone does not bring its route back.
			fmt.Fprintf(&ip, "route replace local %s dev %s proto kernel src %[1]s\n", m.Nodes[node], tunnel)
			continue
		}
		fmt.Fprintf(&fdb, "fdb replace %s dev %s dst %s\n", hardwareAddress(other), tunnel, other)
		fmt.Fprintf(&ip, "neighbour replace %s lladdr %s dev %s nud permanent\n", other, hardwareAddress(other), tunnel)
	}
	for _, route := range m.routes(node, containers) {
		ip.WriteString(route.Command())
	}
	return ip.String(), fdb.String()
}

// routes returns those of a node with these containers. No route is ever deleted: an instance that has left the map
// still needs its connections while it stops.
func (m Map) routes(node netip.Addr, containers []container) (out []netstate.Route) {
	tunnelled := func(to, via netip.Addr) netstate.Route {
		return netstate.Route{To: to.String(), Via: via.String(), Link: tunnel, Options: "onlink"}
	}
	for _, other := range slices.SortedFunc(maps.Keys(m.Nodes), netip.Addr.Compare) {
		if other != node {
			out = append(out, tunnelled(m.Nodes[other], other))
		}
	}
	for _, s := range m.Services {
		for _, i := range s.Instances {
			if i.Node != node {
				out = append(out, tunnelled(i.Address, i.Node))
			} else if at := slices.IndexFunc(containers, func(c container) bool { return c.Address == i.Address }); at >= 0 {
				out = append(out, netstate.Route{To: i.Address.String(), Via: containers[at].Bridge.String(), Link: bridge})
			} else {
				out = append(out, netstate.Route{Type: "unreachable", To: i.Address.String()})
			}
		}
	}
	return out
}

// resolverRules lead a container's queries to its node. Port 53 stays free for the container's own programs. The rules need
// route_localnet, with which neighbours could otherwise reach the container's loopback addresses.
const resolverRules = `table ip devctl_names
delete table ip devctl_names
table ip devctl_names {
	chain output { type nat hook output priority -100; ip daddr $resolver meta l4proto { tcp, udp } th dport 53 dnat to $gateway:$dns; }
	chain postrouting { type nat hook postrouting priority 100; ip saddr 127.0.0.0/8 ip daddr $gateway masquerade; }
	chain prerouting { type filter hook prerouting priority -300; iif != lo ip daddr 127.0.0.0/8 drop; iif != lo ip saddr 127.0.0.0/8 drop; }
}
`

// ownAddressRules is the format of the rules that lead the proxies from podman's address to a program that only listens at the
// instance's address.
const ownAddressRules = `table ip devctl_address
delete table ip devctl_address
table ip devctl_address {
	chain prerouting { type nat hook prerouting priority -100; socket transparent 0 accept; ip daddr %s dnat to %s; }
}
`
