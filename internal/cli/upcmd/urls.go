package upcmd

import (
	"slices"

	"devctl/api"
	"devctl/internal/cli/view"
	"devctl/internal/ops/compose"
)

// urls returns where clients reach a service. Addresses that a browser can probably open have a scheme.
func urls(endpoint string, s api.ServiceStatus, all []compose.Service) []string {
	tls := slices.ContainsFunc(all, func(c compose.Service) bool { return c.Name == s.Name && c.Certificate != "" })
	addresses := view.Published(endpoint, s)
	for _, p := range s.Ports {
		web := p.HTTP || slices.Contains(api.WebPorts, p.Target) || p.Published == 80
		switch i := slices.Index(addresses, view.ClientAddress(endpoint, p.Published)); {
		case i < 0:
		case web && tls, p.Target == 443, p.Target == 8443:
			addresses[i] = "https://" + addresses[i]
		case web:
			addresses[i] = "http://" + addresses[i]
		}
	}
	return addresses
}
