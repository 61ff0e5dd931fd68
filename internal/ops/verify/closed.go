package verify

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
)

const errClosed = skipped("closed to this machine by devctl:endpoint.portCidrs")

// closed reports whether this key of portCidrs explains why a connection failed. A firewall drops packets, so a refusal is a fault.
func (t Trial) closed(key string, err error) bool {
	failure, is := errors.AsType[net.Error](err)
	return is && failure.Timeout() && t.mayExclude(key)
}

// mayExclude reports whether a key of portCidrs leaves out some admins. This machine is one, but does not know its public address.
func (t Trial) mayExclude(key string) bool {
	clients, limited := t.Spec.Endpoint.PortCIDRs[key]
	return limited && slices.ContainsFunc(t.Spec.AdminCIDRs, func(admin string) bool {
		return !slices.ContainsFunc(clients, func(client string) bool {
			a, c := netip.MustParsePrefix(admin), netip.MustParsePrefix(client)
			return c.Bits() <= a.Bits() && c.Contains(a.Addr())
		})
	})
}

// keyOf returns the key of portCidrs for a published TCP port, or "".
func (t Trial) keyOf(port int) string {
	for key := range t.Spec.Endpoint.PortCIDRs {
		var first, last int
		_, _ = fmt.Sscanf(key, "%d-%d", &first, &last) // a single port has no last, and a name has neither
		if first <= port && port <= max(first, last) && !strings.HasSuffix(key, "/udp") {
			return key
		}
	}
	return ""
}
