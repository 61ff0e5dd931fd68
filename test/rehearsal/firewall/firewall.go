// Package firewall turns the rules of a cloud's firewall into rules for nftables. They are for the router outside a machine, so the
// machine cannot change them, and they also apply to its containers.
package firewall

import (
	"fmt"
	"strings"
)

// Rule allows connections with some peers.
type Rule struct {
	Protocol    string   // a name or a number; empty for all
	First, Last int      // destination ports of TCP or UDP; 0 for all
	Peers       []string // IPv4 ranges, and the addresses of a group's members
}

// The chains see the addresses that the machine sees: they run before the router changes a destination, and after it has changed a
// source.
const table = `table inet firewall_%[1]s
delete table inet firewall_%[1]s
table inet firewall_%[1]s {
	chain incoming {
		type filter hook postrouting priority 200
		oifname != %[1]q accept
%[2]s	}
	chain outgoing {
		type filter hook prerouting priority -150
		iifname != %[1]q accept
%[3]s	}
}
`

// Nftables returns input for `nft -f`, which replaces the rules of the machine behind a link. Like a cloud, it lets answers pass, and
// silently drops everything else without a rule.
func Nftables(link string, in, out []Rule) string {
	return fmt.Sprintf(table, link, chain("saddr", in), chain("daddr", out))
}

func chain(peer string, rules []Rule) string {
	lines := []string{"ct state established,related accept"}
	for _, r := range rules {
		if len(r.Peers) == 0 { // a group without members
			continue
		}
		line := fmt.Sprintf("ip %s { %s }", peer, strings.Join(r.Peers, ", "))
		if r.Protocol != "" {
			line += " meta l4proto " + r.Protocol
		}
		if r.Last > 0 && (r.Protocol == "tcp" || r.Protocol == "udp") {
			line += fmt.Sprintf(" th dport >= %d th dport <= %d", r.First, r.Last)
		}
		lines = append(lines, line+" accept")
	}
	return "\t\t" + strings.Join(append(lines, "counter drop"), "\n\t\t") + "\n"
}
