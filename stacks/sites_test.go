package stacks

import (
	"fmt"
	"testing"

	"devctl/api"
)

// TestFirewallOfSites checks that only the ACME server's port is open to all.
func TestFirewallOfSites(t *testing.T) {
	t.Parallel()
	const clients = "[203.0.113.0/24]"
	none := "none"
	for want, spec := range map[string]Spec{
		"[0.0.0.0/0] " + clients:      {},
		clients + " " + clients:       {Settings: map[string]any{"devctl:acme.directory": &none}},
		"[192.0.2.0/24] [10.0.0.0/8]": {Endpoint: Endpoint{PortCIDRs: PortCIDRs{"80": {"192.0.2.0/24"}, "443": {"10.0.0.0/8"}}}},
	} {
		for _, spec.Provider = range []string{ProviderAWS, ProviderDigitalOcean} {
			spec.Endpoint.ClientCIDRs = []string{"203.0.113.0/24"}
			spec.Publish([]api.Service{{Name: "web", Sites: []api.Site{{Host: "a.test"}}}})
			open := map[string][]string{}
			for _, r := range spec.Firewall() {
				open[fmt.Sprint(r.Role, " ", r.Name, " ", r.First)] = r.CIDRs
			}
			if got := fmt.Sprint(open["worker port-80-from-clients 80"], open["worker port-443-from-clients 443"]); got != want {
				t.Errorf("%s: got %s, want %s", spec.Provider, got, want)
			}
			if unused := spec.UnusedPorts(); len(unused) > 0 {
				t.Errorf("%s: %v", spec.Provider, unused)
			}
		}
	}
}
