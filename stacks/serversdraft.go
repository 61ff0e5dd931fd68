package stacks

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"go.yaml.in/yaml/v3"

	"devctl/api"
)

// exampleServer is the placeholder in the example.
var exampleServer = Server{SSH: "root@server.example.com", Address: "192.0.2.1"}

// setServers writes the servers of a new stack. A copy never keeps those of its model.
func (r Request) setServers(config *yaml.Node, model *Spec) error {
	servers := r.Answers.Servers
	switch {
	case model.Provider != ProviderServers && len(servers) > 0:
		return errors.New("--server only works with --from servers")
	case model.Provider != ProviderServers:
		return nil
	case r.Preset != "":
		return errors.New("--size does not work with your own servers: give --server once, or three times for failover")
	case len(servers) == 0:
		servers = []Server{exampleServer}
	}
	all := entry(config, serversPath)
	all.Content = nil
	for i, s := range servers {
		one := entry(all, NodeName(api.RoleMain, i))
		setNode(entry(one, "ssh"), s.SSH)
		setKey(one, "address", s.Address)
		one.Style = yaml.FlowStyle
	}
	setArchitecture(config, r.Answers.Architecture)
	return nil
}

// sharedRange is for carriers' NAT (RFC 6598). Tailscale takes its addresses from it.
var sharedRange = netip.MustParsePrefix("100.64.0.0/10")

// tailnetWarnings names the servers whose address for clients is probably only the way for SSH.
func (s Servers) tailnetWarnings() (all []string) {
	const text = "%s has the address %s, which only works inside a VPN such as Tailscale, but clients and DNS records get it. " +
		"For a public site, set its address in " + serversPath + " to the public one."
	for _, name := range s.Names() {
		if address, err := netip.ParseAddr(s[name].Address); err == nil && sharedRange.Contains(address) {
			all = append(all, fmt.Sprintf(text, name, address))
		}
	}
	return all
}

func (s Servers) hasExample() bool {
	return slices.ContainsFunc(s.Names(), func(name string) bool { return s[name].SSH == exampleServer.SSH })
}
