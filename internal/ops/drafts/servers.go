package drafts

import (
	"errors"
	"fmt"
	"net/netip"

	"go.yaml.in/yaml/v3"

	"devctl/api"
	"devctl/internal/base/yamledit"
	"devctl/stacks"
)

// setServers writes the servers of a new stack. A copy never keeps those of its model.
func (r Request) setServers(config *yaml.Node, model *stacks.Spec) error {
	servers := r.Answers.Servers
	switch {
	case model.Provider != stacks.ProviderServers && len(servers) > 0:
		return errors.New("--server only works with --from servers")
	case model.Provider != stacks.ProviderServers:
		return nil
	case r.Preset != "":
		return errors.New("--size does not work with your own servers: give --server once, or three times for failover")
	case len(servers) == 0:
		servers = []stacks.Server{stacks.ExampleServer}
	}

	all := yamledit.Entry(config, "devctl:servers")
	all.Content = nil
	for i, s := range servers {
		one := yamledit.Entry(all, stacks.NodeName(api.RoleMain, i))
		yamledit.Set(yamledit.Entry(one, "ssh"), s.SSH)
		yamledit.SetKey(one, "address", s.Address)
		one.Style = yaml.FlowStyle
	}
	return nil
}

// sharedRange is for carriers' NAT (RFC 6598). Tailscale takes its addresses from it.
var sharedRange = netip.MustParsePrefix("100.64.0.0/10")

// tailnetWarnings names the servers whose address for clients is probably only the way for SSH.
func tailnetWarnings(s stacks.Servers) (all []string) {
	const text = "%s has the address %s, which only works inside a VPN such as Tailscale, but clients and DNS records get it. " +
		"For a public site, set its address in devctl:servers to the public one."
	for _, name := range s.Names() {
		if address, err := netip.ParseAddr(s[name].Address); err == nil && sharedRange.Contains(address) {
			all = append(all, fmt.Sprintf(text, name, address))
		}
	}
	return all
}
