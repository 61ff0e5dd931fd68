package stacks

import (
	"net/netip"
	"slices"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/web/dnsrecords"
	"devctl/internal/kinds/web/externalbalancer"
)

// Balancers returns the ranges of the load balancer in front of the user's own servers.
func (s *Spec) Balancers() []string { return externalbalancer.Ranges(s.HostsDeployment(nil)) }

// ServerAddresses returns the addresses at which clients reach the user's own servers without a load balancer.
func (s *Spec) ServerAddresses() []string { return s.onServers(api.EndpointSpec{}).Public() }

func (l *loader) validateBalancers() {
	const path = externalbalancer.Setting
	if !l.hasForServers(path) || !l.sound(path, portCIDRsKey, clientCIDRsKey) {
		return
	}
	ranges := parseRanges(l.spec.Balancers())
	if len(ranges) > 0 && l.spec.KeepsRecords() {
		l.refuse(path, "must not be combined with %s, whose records lead past the load balancer: remove one", dnsrecords.Setting)
	}
	for _, inner := range parseRanges([]string{l.spec.Network.CIDR, insideNodes}) {
		if slices.ContainsFunc(ranges, inner.Overlaps) {
			l.refuse(path, "must not overlap the stack's own range %s: list only the load balancer's addresses", inner)
		}
	}
	l.validateBalancerAccess(ranges)
}

// validateBalancerAccess refuses a limit that the load balancer does not pass. Opening the port silently would let all
// visitors in.
func (l *loader) validateBalancerAccess(ranges []netip.Prefix) {
	for _, port := range []int{api.HTTPPort, api.HTTPSPort} {
		key := l.spec.Endpoint.PortCIDRs.KeyOfTCP(port)
		if port == api.HTTPPort && key == "" { // it is open for the ACME server
			continue
		}
		clients := l.spec.portClients(port, false, nil)
		_, path := l.spec.clients(key)
		for _, balancer := range ranges {
			covers := func(c netip.Prefix) bool { return c.Bits() <= balancer.Bits() && c.Contains(balancer.Addr()) }
			if !slices.ContainsFunc(parseRanges(clients), covers) {
				const text = "closes port %d to the load balancer: add %s for that port, which admits all of its visitors"
				l.refuse(path, text, port, balancer)
			}
		}
	}
}

// parseRanges leaves out the invalid ones, which the loader reports.
func parseRanges(texts []string) []netip.Prefix {
	return lists.Filter(lists.Map(texts, func(text string) netip.Prefix {
		prefix, _ := netip.ParsePrefix(text)
		return prefix
	}), netip.Prefix.IsValid)
}
