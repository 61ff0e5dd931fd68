package hostnet

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"devctl/api"
	"devctl/units"
)

// TrialSeconds is how long new rules last without a confirmation.
const TrialSeconds = 30

// TryCommand returns the command that loads the installed rules for TrialSeconds. sshPort is the port of the current
// login, as the server sees it.
func TryCommand(sshPort int) []string {
	port, seconds := strconv.Itoa(sshPort), strconv.Itoa(TrialSeconds)
	return []string{firewallScript, firewallState, "try", firewallRules, port, seconds}
}

// ConfirmCommand returns the command that keeps these rules. It must run in a new connection.
func ConfirmCommand() []string { return []string{firewallScript, firewallState, "confirm"} }

// ConfirmedFile has the rules that a server keeps.
const ConfirmedFile = firewallState + "/confirmed.nft"

// Opens reports whether the network lets a client reach a port, and the lines of a ConfirmedFile may not.
func (n Network) Opens(port api.PortRange, confirmed []string) bool {
	isConfirmed := func(o Opening, from string) bool {
		return slices.Contains(confirmed, strings.TrimSpace(accept(o.match(), []string{from})))
	}
	for _, o := range n.Open {
		isNew := func(from string) bool { return !isConfirmed(o, from) }
		if o.Ports.Overlaps(port) && isNew(Anywhere) && slices.ContainsFunc(o.From, isNew) {
			return true
		}
	}
	return false
}

// firewallUnit starts before the network, and does not stop at shutdown. Debian's nftables.service deletes all tables,
// so the unit follows its restarts and reloads.
const firewallUnit = `[Unit]
Description=Firewall of devctl
Documentation=man:nft(8)
DefaultDependencies=no
Wants=network-pre.target
After=local-fs.target nftables.service
Before=network-pre.target devctl-setup.service
PartOf=nftables.service
ReloadPropagatedFrom=nftables.service

[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=%[1]s %[2]s load
ExecReload=%[1]s %[2]s load
ExecStop=%[1]s %[2]s remove

[Install]
WantedBy=multi-user.target nftables.service
`

const table = `# What reaches this server and its containers. Rendered by devctl.
table inet devctl_host
delete table inet devctl_host
table inet devctl_host {
	set ssh { type inet_service; }
	set peers { type ipv4_addr; }
	chain declared {
	}
	# It runs after connection tracking, and before podman translates the addresses of containers.
	chain arriving {
		type filter hook prerouting priority -150; policy drop;
		iifname { "lo", "$link" } accept
		ip saddr $stack drop
		iifname { "podman0", "devctl0" } accept
		ip saddr { $services, $containers } drop
		ip daddr { $stack, $services, $containers } drop
		ct state established,related accept
		icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert, nd-router-advert, mld-listener-query } accept
		meta nfproto ipv4 udp sport 67 udp dport 68 accept
		ip6 daddr fe80::/10 udp dport 546 accept
		icmp type echo-request accept
		icmpv6 type echo-request accept
		ip saddr @peers udp dport $wireguard accept
		ip saddr @peers ip protocol $vrrp accept
		jump declared
	}
	chain forward {
		type filter hook forward priority -10
		# Containers do not know that the way has a smaller MTU than their bridge.
		tcp flags & (syn | rst) == syn tcp option maxseg size set rt mtu
		ct state established,related accept
		# podman turns on forwarding, but the server is not a router for its neighbours.
		iifname != { "podman0", "devctl0", "$link" } drop
	}
	# While the link is down, the default route would carry the stack's packets as plain text.
	chain leaving {
		type filter hook postrouting priority 0
		oifname != { "lo", "$link", "podman0" } ip daddr $stack drop
	}
}
`

// vrrp is the IP protocol of keepalived.
const vrrp = "112"

// rules returns the input for nft. The script adds the ports of SSH.
func (n Network) rules(peers []Server) string {
	fill := strings.NewReplacer(
		"$link", Link, "$wireguard", strconv.Itoa(Port), "$vrrp", vrrp,
		"$stack", n.Range.String(), "$services", units.ServiceNetwork, "$containers", units.ContainerNetwork,
	)
	text := fill.Replace(table)
	for _, peer := range peers {
		if peer.Replaced {
			text += accept(fmt.Sprint("udp dport ", Port), []string{peer.Public.String()})
			continue
		}
		text += fmt.Sprintf("add element inet devctl_host peers { %s }\n", peer.Public)
	}
	text += accept("tcp dport @ssh", n.Admins)
	for _, open := range n.Open {
		text += accept(open.match(), open.From)
	}
	return text
}

func (o Opening) match() string { return o.Ports.Protocol() + " dport " + o.Ports.Numbers() }

// accept returns a rule for each range, because the ranges in a set must not overlap.
func accept(ports string, from []string) (rules string) {
	const add = "add rule inet devctl_host declared "
	if slices.Contains(from, Anywhere) {
		return add + ports + " accept\n"
	}
	for _, cidr := range from {
		rules += add + ports + " ip saddr " + cidr + " accept\n"
	}
	return rules
}
