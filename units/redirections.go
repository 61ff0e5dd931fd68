package units

import (
	"strings"

	"devctl/api"
)

// dropRedirections returns commands that delete the rules of podman 4 for ports. If podman is killed while it cleans up, they still
// lead to the address of the old container, and come before those of the new one.
func dropRedirections(ports []string) string {
	return `iptables -w -t nat -S | grep -E -- "--dport (` + strings.Join(ports, "|") + `) " | sed "s/^-A/iptables -w -t nat -D/" | sh; `
}

// RedirectionsFile is a drop-in for all instances on a machine with podman 5, whose rules are in nftables. It is not part of their
// units, because a new text would restart each instance during an upgrade.
const RedirectionsFile = "/etc/systemd/system/" + api.InstancePrefix + ".service.d/redirections.conf"

// Redirections is the content of RedirectionsFile. It does what dropRedirections does, for the ports that the unit publishes.
const Redirections = "[Service]\nExecStartPre=-/bin/sh -c '" +
	`ports=$$(grep -soE -- "--publish=[0-9.]+:[0-9]+" ` + Dir + `/%n | cut -d : -f 2 | paste -s -d "|"); [ -n "$$ports" ] || exit 0; ` +
	`nft -a list table inet netavark 2>/dev/null | grep -E "chain | dport ($$ports) " | while read -r first second rest; do ` +
	`if [ $$first = chain ]; then chain=$$second; else nft delete rule inet netavark $$chain handle $${rest##* }; fi; done` + "'\n"

// NoPortReservation is a line for the section "engine" of podman's settings. podman would hold each port of an instance
// with a listener that accepts nothing. A client that came before the port's rule would wait there for good, whereas
// the proxies try a refused connection again.
const NoPortReservation = "enable_port_reservation = false\n"
