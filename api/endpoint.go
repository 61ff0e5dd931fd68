package api

import (
	"maps"
	"slices"
)

// Everywhere reports whether clients use the address of any server, so that no single node holds the endpoint.
func (e EndpointSpec) Everywhere() bool { return len(e.Servers) > 0 && e.Floating == "" }

// Public returns all addresses at which clients outside the stack reach the endpoint. There is at least one.
func (e EndpointSpec) Public() (addresses []string) {
	if len(e.Servers) == 0 {
		return []string{e.Address}
	}
	if e.Floating != "" {
		addresses = append(addresses, e.Floating)
	}
	for _, name := range slices.Sorted(maps.Keys(e.Servers)) {
		addresses = append(addresses, e.Servers[name])
	}
	return addresses
}

// ForClients returns the first of the Public addresses.
func (e EndpointSpec) ForClients() string { return e.Public()[0] }

// DeviceWith returns a placeholder like DevicePlaceholder, for the network interface with another address.
func DeviceWith(address string) string { return "${device:" + address + "}" }
