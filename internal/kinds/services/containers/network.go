package containers

import (
	"maps"
	"net/netip"
	"slices"

	"devctl/api"
)

// unsafeNetwork reports whether the settings have a name or an address that must not get into a hosts file.
func unsafeNetwork(n api.Network) bool {
	names := slices.AppendSeq(slices.Collect(maps.Keys(n.Links)), maps.Keys(n.Hosts))
	if n.Hostname != "" {
		names = append(names, n.Hostname)
	}
	for _, aliases := range n.Joins {
		names = append(names, aliases...)
	}
	addresses := slices.Concat(slices.Collect(maps.Values(n.Hosts))...)
	return slices.ContainsFunc(names, func(name string) bool { return !HostName.MatchString(name) }) ||
		slices.ContainsFunc(addresses, func(a netip.Addr) bool { return !a.IsValid() || a.Zone() != "" })
}
