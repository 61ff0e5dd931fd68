package compose

import (
	"net/netip"
	"slices"
	"strings"

	"devctl/api"
)

// standInAddress replaces a missing IP address. It is reserved for documentation.
var standInAddress = netip.MustParseAddr("192.0.2.0")

// parseAddress parses an IP address that may be a stand-in.
func parseAddress(text string) (netip.Addr, error) {
	if strings.Contains(text, standInPrefix) {
		return standInAddress, nil
	}
	return netip.ParseAddr(text)
}

// assumeAddresses gives a service the addresses of another version where it has stand-ins.
func assumeAddresses(s *api.Service, other api.Service) {
	if slices.Contains(s.DNS, standInAddress) && len(other.DNS) > 0 {
		s.DNS = other.DNS
	}
	for name, theirs := range other.Network.Hosts {
		if slices.Contains(s.Network.Hosts[name], standInAddress) {
			s.Network.Hosts[name] = theirs
		}
	}
}
