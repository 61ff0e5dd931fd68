package hostnet

import (
	"net/netip"
	"strings"
	"testing"

	"devctl/api"
	"devctl/units"
)

func network(admins ...string) Network {
	return Network{
		Range:    netip.MustParsePrefix("198.18.0.0/24"),
		Endpoint: netip.MustParseAddr("198.18.0.10"),
		Admins:   admins,
		Open: []Opening{
			{api.PortRange{First: 443, Last: 443}, []string{Anywhere}},
			{api.PortRange{First: 2379, Last: 2379, UDP: true}, []string{Anywhere}},
			{api.PortRange{First: 32000, Last: 32009}, []string{"203.0.113.8/32", "203.0.113.0/29", "203.0.113.4/32"}},
		},
	}
}

// container returns a container whose port 443 is at port 20000 of its server, as with podman.
func (m machine) container() machine {
	c := m.behind("podman0", units.Gateway, "198.19.192.2")
	c.serve(443)
	m.sh(`nft 'table ip other {
		chain in { type nat hook prerouting priority -100; iifname != podman0 tcp dport 20000 dnat to 198.19.192.2:443; }
		chain out { type nat hook postrouting priority 100; ip saddr 198.19.192.2 masquerade; }
	}'`)
	return c
}

func TestOnlyDeclaredPortsAnswer(t *testing.T) {
	t.Parallel()
	lan := newLAN(t)
	one, admin, visitor := lan.plug(1), lan.plug(8), lan.plug(9)
	container := one.container()
	one.serve(22, 443, 2222, 2379, 32001)
	visitor.serve(80)
	visitor.sh("ip route add default via 203.0.113.1")
	before := one.sh("nft list ruleset")

	one.try(network("203.0.113.8/32"), server(1))
	admin.reaches("203.0.113.1:2222", "203.0.113.1:32001")
	admin.misses("203.0.113.1:22")
	visitor.reaches("203.0.113.1:443", "[2001:db8::1]:443")
	closed := []string{
		"203.0.113.1:2222", "203.0.113.1:2379", "203.0.113.1:32001", "203.0.113.1:20000",
		"[2001:db8::1]:2222", "[2001:db8::1]:2379", "198.18.0.11:443", "198.19.192.2:443",
	}
	visitor.misses(closed...)
	one.reaches("203.0.113.9:80", "[2001:db8::9]:80")
	container.reaches("203.0.113.9:80", "198.18.0.10:32001")

	one.sh(firewallScript, firewallState, "remove")
	visitor.reaches(closed...)
	if after := one.sh("nft list ruleset"); after != before {
		t.Errorf("the rules were\n%s\nand are\n%s", before, after)
	}
}

func TestUnconfirmedRulesAreUndone(t *testing.T) {
	t.Parallel()
	lan := newLAN(t)
	one, admin := lan.plug(1), lan.plug(8)
	one.serve(2200, 2222, 2379)
	const ssh, etcd = "203.0.113.1:2222", "203.0.113.1:2379"
	const timer, boot = "sh /run/timer", "nft flush ruleset; " + firewallScript + " " + firewallState + " load"
	lockOutUntil := func(event string) {
		one.try(network("192.0.2.0/24"), server(1))
		admin.misses(ssh)
		one.sh("nft flush ruleset; nft -f", activeRules) // a repair keeps the trial going
		admin.misses(ssh)
		one.sh(event)
		one.sh("[ ! -e", activeRules, "] || nft -f", activeRules) // and does not bring it back
		admin.reaches(ssh)
		if _, err := one.run("", strings.Join(ConfirmCommand(), " ")); err == nil {
			t.Error("a late login has confirmed the rules")
		}
	}
	lockOutUntil(timer)

	one.try(network(Anywhere), server(1))
	one.sh(ConfirmCommand()...)
	for _, event := range []string{timer, boot} {
		lockOutUntil(event)
		admin.misses(etcd)
	}

	one.sh("echo 2200 >/run/port;", boot)
	admin.reaches("203.0.113.1:2200")
}

func TestOwnVPNStaysOpen(t *testing.T) {
	t.Parallel()
	one := newLAN(t).plug(1)
	one.sh("ip link add own type wireguard || wireguard-go own; wg set own listen-port 51820")
	one.try(network(Anywhere), server(1))
	rules := one.sh("nft list chain inet devctl_host declared")
	if !strings.Contains(rules, "udp dport 51820 accept") || strings.Contains(rules, "51821") {
		t.Errorf("the rules are\n%s", rules)
	}
}

func TestPeersChangeUnderTraffic(t *testing.T) {
	t.Parallel()
	lan, n := newLAN(t), network(Anywhere)
	one, two, router := lan.plug(1), lan.plug(2), lan.plug(3)
	three := router.behind("inside", "10.0.0.1", "10.0.0.2")
	router.sh(`nft 'table ip nat {
		chain in { type nat hook prerouting priority -100; iifname eth0 dnat to 10.0.0.2; }
		chain out { type nat hook postrouting priority 100; oifname eth0 snat to 203.0.113.3; }
	}'`)
	one.serve(2379)
	one.try(n, server(1))
	local := one.reaches("198.18.0.11:2379")

	one.try(n, server(1), server(2))
	two.try(n, server(2), server(1))
	remote := two.reaches("198.18.0.11:2379")

	one.try(n, server(1), server(2), server(3))
	wantEcho(t, remote)
	two.try(n, server(2), server(1), server(3))
	three.try(n, server(3), server(1), server(2))
	three.reaches("198.18.0.11:2379")
	three.misses("203.0.113.1:2379")
	three.container()
	two.container().reaches("198.18.0.13:20000")

	replaced := server(3)
	replaced.Key = DeriveKey("secret", "another machine")
	one.try(n, server(1), server(2), replaced)
	three.misses("198.18.0.11:2379")
	wantEcho(t, local)
	wantEcho(t, remote)
}
