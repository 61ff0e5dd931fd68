package units

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"math"
	"net"
	"slices"
	"strconv"
	"strings"

	"devctl/api"
)

// FirewallFile contains rules for the containers of a unit, in the unit's folder.
const FirewallFile = "firewall.nft"

// nft has the same path on Debian and Fedora CoreOS.
const nft = "/usr/sbin/nft"

const refuse = "reject with icmpx host-unreachable"

// sharedRules is the format of the rules that are the same for all units.
const sharedRules = `# What containers of this node can reach. Rendered by devctl.
table inet devctl
flush table inet devctl
table inet devctl {
	# Containers of services with the key egress, and what these can reach outside the stack.
	set restricted { type ether_addr; flags interval; }
	set allowed { type ether_addr . ipv4_addr; flags interval; }
	# Ports of the node that lead to containers which have yet to pass their checks.
	set unready { type inet_service; }
	chain checks {
		meta l4proto tcp ct status dnat ct state new ct original proto-dst @unready reject with tcp reset
	}
	chain node {
		type filter hook output priority filter
		jump checks
	}
	chain containers {
		type filter hook forward priority filter
		jump checks
		iifname != podman0 accept
		# The cloud's metadata service.
		ip daddr 169.254.169.254 %[1]s
		ip6 daddr fd00:ec2::254 %[1]s
		# etcd and the controllers.
		ip daddr %[2]s tcp dport { %[4]d, %[5]d, %[6]d, %[7]d } %[1]s
		ether saddr != @restricted accept
		ip daddr { %[2]s, %[3]s } accept
		ether saddr . ip daddr @allowed accept
		%[1]s
	}
}
`

// Firewall returns the rules that a unit loads before its container starts. network contains the addresses of all nodes.
//
// All containers of a node share one table. Loading a file replaces the rules, which are the same in all files. It adds the
// addresses that the unit's own containers can reach.
//
// bus is a range of ports that only data nodes may use among each other. The cloud's firewall cannot keep their containers from it.
func Firewall(s api.Service, unit, network, bus string) string {
	text := fmt.Sprintf(sharedRules, refuse, network, ContainerNetwork,
		api.EtcdClientPort, api.EtcdPeerPort, api.ControllerPort, api.PagePort)
	if s.Disk != "" { // it runs on a data node
		for _, hook := range []string{"input", "forward"} {
			text += fmt.Sprintf(`add chain inet devctl bus_%[1]s { type filter hook %[1]s priority filter; }
add rule inet devctl bus_%[1]s iifname podman0 ip daddr %[2]s tcp dport %[3]s %[4]s
`, hook, network, bus, refuse)
		}
	}

	if s.Egress == nil {
		return text
	}
	own := hardwareAddress(s, unit, 0) + "-" + hardwareAddress(s, unit, math.MaxUint16)
	text += "add element inet devctl restricted { " + own + " }\n"
	for _, cidr := range s.Egress {
		text += "add element inet devctl allowed { " + own + " . " + cidr + " }\n"
	}
	return text
}

// MainFirewall returns the rules that follow those of Firewall on a main node that works. Packets to the node itself
// are not forwarded. A service may have etcd's ports at its own address, but the controller may listen on all addresses.
func MainFirewall() string {
	const rules = `add chain inet devctl own_node { type filter hook input priority filter; }
add rule inet devctl own_node iifname podman0 tcp dport %[2]d %[1]s
add rule inet devctl own_node iifname podman0 ip daddr != %[3]s tcp dport { %[4]d, %[5]d, %[6]d } %[1]s
`
	return fmt.Sprintf(rules, refuse, api.ControllerPort,
		ServiceNetwork, api.EtcdClientPort, api.EtcdPeerPort, api.PagePort)
}

// JoinFirewalls returns one input for nft that has the effect of loading these files in their order.
// It closes no ports, because their containers may have passed their checks since.
func JoinFirewalls(files []string) string {
	var rules string
	var elements []string
	for _, file := range files {
		if file != "" {
			rules = "" // each file replaces them
		}
		for line := range strings.Lines(file) {
			switch {
			case strings.Contains(line, "element inet devctl unready"):
			case strings.HasPrefix(line, "add element"):
				elements = append(elements, line)
			default:
				rules += line
			}
		}
	}

	slices.Sort(elements)
	return rules + strings.Join(slices.Compact(elements), "")
}

// Unready returns the rules that close the ready ports of an instance. They also open its other ports, which an earlier instance may
// have left closed.
func Unready(reach api.Instance) string {
	if len(reach.Ports) == 0 {
		return ""
	}
	return "add " + unready(reach.Ports, reach.ReadyPorts) + "\ndelete " + unready(reach.Ports) + "\n"
}

// unready names these ports of the node in the set of closed ports.
func unready(all ...map[int]int) string {
	var words []string
	for _, ports := range all {
		for _, port := range slices.Sorted(maps.Values(ports)) {
			words = append(words, strconv.Itoa(port))
		}
	}
	return "element inet devctl unready { " + strings.Join(words, ", ") + " }"
}

// loadFirewall returns the shell command that loads the rules of a unit.
func loadFirewall(s api.Service, unit string) string {
	load := nft + " -f " + Config(unit, FirewallFile)
	if s.Egress == nil { // it also starts on the machines of an older devctl, which lack nft
		load = "[ ! -e " + nft + " ] || " + load
	}
	return requireNetwork(s) + load
}

// hardwareAddress returns the address by which the firewall recognizes a container. number is 0 for the unit's own container,
// and differs for those that run at the same time.
//
// The table keeps old addresses until the node restarts. So another egress gives another address, but another run does not.
func hardwareAddress(s api.Service, unit string, number uint16) string {
	name, _, _ := strings.Cut(unit, runInfix)
	sum := sha256.Sum256(fmt.Append(nil, name, s.Egress))
	return net.HardwareAddr{2, sum[0], sum[1], sum[2], byte(number >> 8), byte(number)}.String()
}
