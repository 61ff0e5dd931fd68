package verify

import (
	"errors"
	"net"
	"net/netip"
	"slices"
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
	admins := t.Spec.AdminCIDRs
	if len(admins) == 0 {
		admins = t.Spec.APIRanges()
	}
	return limited && slices.ContainsFunc(admins, func(admin string) bool {
		return !slices.ContainsFunc(clients, func(client string) bool {
			a, c := netip.MustParsePrefix(admin), netip.MustParsePrefix(client)
			return c.Bits() <= a.Bits() && c.Contains(a.Addr())
		})
	})
}
