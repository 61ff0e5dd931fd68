package haproxy

import (
	"fmt"
	"strings"
)

// clientConnections is how many of a node's connections one address may have: a quarter. Offices and mobile networks
// put many visitors behind one address.
const clientConnections = 2000

// clientsTable counts the connections of each address at all ports. An entry stays while it has any.
const clientsTable = `
backend _clients
    stick-table type ip size 20k expire 1s store conn_cur
`

// limitAddresses returns the rules that close further connections of an address. stage is the one at which HAProxy knows
// the address. Trusted proxies bring many visitors, so they have no limit.
func limitAddresses(stage string, trusted []string, conditions string) string {
	var b strings.Builder
	b.WriteString("    acl unlimited always_false\n")
	for _, cidr := range trusted {
		b.WriteString("    acl unlimited src " + cidr + "\n")
	}
	fmt.Fprintf(&b, "    tcp-request %s track-sc0 src table _clients if !unlimited%s\n", stage, conditions)
	fmt.Fprintf(&b, "    tcp-request %s reject if { sc0_conn_cur gt %d }\n", stage, clientConnections)
	return b.String()
}

// clientRules returns the front's rules for new connections. A load balancer only names the visitor after it has connected.
func (f Front) clientRules() string {
	if len(f.External.Ranges) == 0 {
		return limitAddresses("connection", f.Trusted, "")
	}
	return f.External.connectionRules() + limitAddresses("connection", f.Trusted, " !from_balancer") +
		limitAddresses("session", f.Trusted, "")
}

// clientRules returns the rules for new connections to a service's published ports. Other services use its own address.
func (l Listener) clientRules() string {
	switch {
	case len(l.Published) == 0 || l.proxy != ServicesProxy:
		return ""
	case l.Address == "":
		return limitAddresses("connection", l.Trusted, "")
	}
	return limitAddresses("connection", l.Trusted, " !{ dst "+l.Address+" }")
}
