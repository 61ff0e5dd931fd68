package netstate

import (
	"net/netip"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// twoNetworks is in the form of podman 5.4. It has two containers on the default bridge, and another network.
const twoNetworks = `table inet netavark { # handle 7
	chain POSTROUTING { # handle 3
		type nat hook postrouting priority 100; policy accept;
		ip saddr 198.19.192.0/18 jump nv_1 # handle 64
		ip saddr 10.89.0.0/24 jump nv_2 # handle 65
		ip6 saddr fd00:1::/64 jump nv_2 # handle 66
	}

	chain OUTPUT { # handle 5
		type nat hook output priority -100; policy accept;
		ip daddr 198.18.0.11 tcp dport 20000-20001 jump nv_1_dnat # handle 67
		ip daddr 198.18.0.11 udp dport 20000 jump nv_1_dnat # handle 68
	}

	chain nv_1 { # handle 57
		ip daddr != 224.0.0.0/4 masquerade # handle 59
	}

	chain nv_2 { # handle 58
		ip daddr != 224.0.0.0/4 masquerade # handle 60
	}

	chain nv_1_dnat { # handle 61
		ip daddr 198.18.0.11 tcp dport 20000 dnat ip to 198.19.192.2:8080 # handle 69
		ip daddr 198.18.0.11 tcp dport 20001 dnat ip to 198.19.192.2:8081 # handle 70
		ip daddr 198.18.0.11 udp dport 20000 dnat ip to 198.19.192.20:53 # handle 74
	}
}
`

func TestOnlyTheRulesOfOneContainerAreRestored(t *testing.T) {
	t.Parallel()
	var kernel, flushed Ruleset
	kernel.parseNft(twoNetworks)
	const want = `add table inet netavark
add chain inet netavark POSTROUTING { type nat hook postrouting priority 100; policy accept; }
add chain inet netavark OUTPUT { type nat hook output priority -100; policy accept; }
add chain inet netavark POSTROUTING
add chain inet netavark OUTPUT
add chain inet netavark nv_1
add chain inet netavark nv_1_dnat
insert rule inet netavark nv_1_dnat ip daddr 198.18.0.11 tcp dport 20001 dnat ip to 198.19.192.2:8081
insert rule inet netavark nv_1_dnat ip daddr 198.18.0.11 tcp dport 20000 dnat ip to 198.19.192.2:8080
insert rule inet netavark nv_1 ip daddr != 224.0.0.0/4 masquerade
insert rule inet netavark OUTPUT ip daddr 198.18.0.11 tcp dport 20000-20001 jump nv_1_dnat
insert rule inet netavark POSTROUTING ip saddr 198.19.192.0/18 jump nv_1
`
	rules := kernel.OfContainer(netip.MustParseAddr("198.19.192.2"))
	if diff := cmp.Diff(want, flushed.nftInput(netavarkTable, rules)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestRulesOfOtherProgramsAreLeftAlone(t *testing.T) {
	t.Parallel()
	var kernel, later Ruleset
	kernel.parseIptables(`*filter
:FORWARD ACCEPT [0:0]
:NETAVARK_FORWARD - [0:0]
:f2b-sshd - [0:0]
-A FORWARD -j NETAVARK_FORWARD
-A FORWARD -j f2b-sshd
-A NETAVARK_FORWARD -d 198.19.192.0/18 -j ACCEPT
-A NETAVARK_FORWARD -s 198.19.192.0/18 -j ACCEPT
-A f2b-sshd -j RETURN
COMMIT
`)
	later.parseIptables("*filter\n:NETAVARK_FORWARD - [0:0]\n-A NETAVARK_FORWARD -d 198.19.192.0/18 -j ACCEPT\n")
	const want = "*filter\n-I NETAVARK_FORWARD 2 -s 198.19.192.0/18 -j ACCEPT\n-I FORWARD 1 -j NETAVARK_FORWARD\nCOMMIT\n"
	if got := later.iptablesInput("filter", kernel.OfContainer(netip.MustParseAddr("198.19.192.2"))); got != want {
		t.Errorf("got\n%s", got)
	}
}

func TestElementsOfSetsAreCompared(t *testing.T) {
	t.Parallel()
	var whole, damaged Ruleset
	whole.parseNft("table inet t {\n\tset s {\n\t\telements = { 1 . tcp, 2 . tcp,\n\t\t\t     3 . udp }\n\t}\n}\n")
	damaged.parseNft("table inet t {\n\tset s {\n\t\telements = { 1 . tcp, 3 . udp, 4 . udp }\n\t}\n}\n")
	if diff := cmp.Diff([]Rule{{"inet t", "s", "2 . tcp"}}, damaged.Lacks(whole.Rules)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
