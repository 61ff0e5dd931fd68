package stacks

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/web/login"
)

const egressKey = "devctl:egress"

// destinations returns where containers can connect outside the stack, or nil if the spec does not say.
func (s *Spec) destinations() (out []api.Destination) {
	if s.Egress == nil {
		return nil
	}
	anywhere := []string{"0.0.0.0/0"}
	all := PortCIDRs{"443": anywhere, "53": anywhere, "53/udp": anywhere}
	maps.Copy(all, s.Egress)
	for _, key := range all.keys() {
		var d api.Destination
		d.Ports, _ = parsePorts(key) // the spec is valid
		for _, cidr := range lists.Union(all[key]) {
			d.To = append(d.To, netip.MustParsePrefix(cidr))
		}
		out = append(out, d)
	}
	return out
}

// publicData reports whether the containers on data nodes may reach the internet. A list of only private ranges asks
// for a peered network, and must not expose the databases' machines. Nodes that have an address keep it, because
// their services may use HTTPS.
func (s *Spec) publicData() bool {
	if s.Egress == nil {
		return false
	}

	ranges := slices.Concat(slices.Collect(maps.Values(s.Egress))...)
	isPublic := func(cidr string) bool {
		to := netip.MustParsePrefix(cidr) // the spec is valid
		return !within(to, carrierRange) && !slices.ContainsFunc(private, func(p netip.Prefix) bool { return within(to, p) })
	}
	return len(ranges) == 0 || s.KeepDataAddresses || slices.ContainsFunc(ranges, isPublic)
}

// carrierRange is that of RFC 6598. It is not routed on the internet, and many VPCs have a part of it.
var carrierRange = netip.MustParsePrefix("100.64.0.0/10")

// mainEgress returns where the main nodes connect besides HTTPS: to the login's provider, and to the receiver of logs.
func (s *Spec) mainEgress() (out []api.Destination) {
	anywhere := []netip.Prefix{netip.MustParsePrefix("0.0.0.0/0")}
	for _, port := range lists.Union([]int{login.IssuerPort(s.LoginIssuer()), s.LogsPort()}) {
		if port != 0 && port != api.HTTPSPort {
			out = append(out, api.Destination{Ports: api.PortRange{First: port, Last: port}, To: anywhere})
		}
	}

	return out
}

func within(inner, outer netip.Prefix) bool {
	return outer.Bits() <= inner.Bits() && outer.Contains(inner.Addr())
}

func (l *loader) validateEgress() {
	controllers := api.PortRange{First: api.ControllerPort, Last: api.ControllerPort}
	for key, cidrs := range l.spec.Egress {
		ports, _ := parsePorts(key)
		for i, cidr := range cidrs {
			to, err := netip.ParsePrefix(cidr)
			contains := func(outer netip.Prefix) bool { return within(to, outer) }
			switch path := fmt.Sprintf("%s[%d]", child(egressKey, key), i); {
			case err != nil: // it was reported
			case slices.ContainsFunc(notUnicast, contains):
				l.invalid(path, cidr, "must be a range of other machines, or 0.0.0.0/0 for all: containers never reach reserved addresses, such as the metadata service")
			case l.sound("devctl:network.cidr") && contains(l.spec.plan().Prefix):
				l.invalid(path, cidr, "must be left out: containers reach devctl:network.cidr without this key, "+
					"if the firewall of the destination admits them")
			// Nodes only know the private addresses of the controllers.
			case ports.Overlaps(controllers) && !to.IsSingleIP() && !slices.ContainsFunc(private, contains):
				l.invalid(path, cidr, "must be one address (/32) or a private range, because on clouds the controllers have port %d at public addresses; or leave out this port",
					api.ControllerPort)
			}
		}
	}
}

// Notes returns what may surprise users who have run the stack's services on a laptop.
func (s *Spec) Notes() []Problem {
	if !s.Facts().LimitsEgress || len(s.Services) == 0 || s.Egress != nil {
		return nil
	}
	return []Problem{s.source.problem("devctl:services", "", "without devctl:egress, containers reach at most HTTPS and DNS outside the stack")}
}
