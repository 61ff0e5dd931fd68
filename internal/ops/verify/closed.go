package verify

import (
	"context"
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

// isClosed reports whether a port is closed to this machine on purpose.
func (t Trial) isClosed(ctx context.Context, key string, port int) bool {
	return t.mayExclude(key) && errors.Is(t.reach(ctx, key, port), errClosed)
}

// databasesClosed is isClosed for the ports of databases. On the user's own servers, the controllers relay them.
func (t Trial) databasesClosed(ctx context.Context, key string, port int) bool {
	return len(t.Spec.Servers) == 0 && t.isClosed(ctx, key, port)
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
