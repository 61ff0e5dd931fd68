package stacks

import (
	"net/netip"
	"slices"
	"strconv"

	"devctl/api"
	"devctl/components"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/maintenance/patching"
	"devctl/internal/kinds/web/dnsrecords"
	"devctl/internal/network/hostnet"
)

var dnsSecret = Secret{
	Key: dnsrecords.Secret, Config: SecretNamespace + ":" + dnsrecords.Secret, Providers: []string{ProviderServers},
	Doc:  "Only with devctl:dns: a Cloudflare API token with Zone:Read and DNS:Edit, or the secret of the TSIG key.",
	want: wantToken, pattern: tokenPattern,
}

// KeepsRecords reports whether the controllers keep DNS records at the servers that answer.
func (s *Spec) KeepsRecords() bool { return s.Settings[dnsrecords.Setting] != nil }

// HasFixedRecords reports whether nothing leads visitors away from a lost server.
func (s *Spec) HasFixedRecords() bool {
	return len(s.Servers) > 0 && !s.KeepsRecords() && s.Endpoint.Address == "" && len(s.Balancers()) == 0
}

// onServers returns an endpoint with the addresses of the user's own servers.
func (s *Spec) onServers(e api.EndpointSpec) api.EndpointSpec {
	e.Address, e.Floating = s.plan().at(endpointOffset), s.Endpoint.Address
	e.Names, e.Servers = []string{s.Domain}, map[string]string{}
	for name, server := range s.Servers {
		e.Servers[name] = server.Address
	}
	return e
}

// clientAddresses returns Outputs.Addresses.
func (s *Spec) clientAddresses() []string {
	if s.Endpoint.Address != "" {
		return []string{s.Endpoint.Address}
	}
	return s.ServerAddresses()
}

// orAnywhere returns the ranges without duplicates. On servers, no ranges mean all addresses.
func (s *Spec) orAnywhere(cidrs []string) []string {
	if len(cidrs) == 0 && len(s.Servers) > 0 {
		return []string{hostnet.Anywhere}
	}
	return lists.Union(cidrs)
}

// ServerNetwork returns the private network and the firewall of the user's own servers, as JSON. Call Publish first.
func (s *Spec) ServerNetwork() string {
	n := hostnet.Network{
		Range:    s.plan().Prefix,
		Endpoint: netip.MustParseAddr(s.plan().at(endpointOffset)),
		Admins:   s.orAnywhere(s.AdminCIDRs),
	}
	var servers []string
	for _, name := range s.Servers.Names() {
		servers = append(servers, s.Servers[name].Address+"/32")
	}

	for _, r := range s.Firewall() {
		// Nodes use WireGuard, and each server knows its own port for SSH.
		if r.From != "" || r.Name == "ssh-from-"+string(kind.Admins) {
			continue
		}

		ports := api.PortRange{First: r.First, Last: r.Last, UDP: r.Protocol == components.UDP}
		if r.First == api.HTTPSPort && !slices.Contains(r.CIDRs, hostnet.Anywhere) {
			r.CIDRs = slices.Concat(r.CIDRs, servers) // a service that calls a host may get any server from DNS
		}
		n.Open = append(n.Open, hostnet.Opening{Ports: ports, From: r.CIDRs})
	}
	return n.JSON()
}

// validateFloating checks endpoint.address, except for local stacks.
func (l *loader) validateFloating() {
	const path = "devctl:endpoint.address"
	text := l.spec.Endpoint.Address
	address, err := netip.ParseAddr(text)
	if err != nil || !l.sound(path, "devctl:provider") {
		return
	}
	inner, _ := netip.ParsePrefix(l.spec.Network.CIDR) // a bad one was reported
	isServer := func(name string) bool { return l.spec.Servers[name].Address == text }
	taken := inner.Contains(address) || slices.ContainsFunc(l.spec.Servers.Names(), isServer)
	switch {
	case l.spec.Facts().MappedEndpoint:
		l.refuse(path, "is given, must be left out with provider %s: the cloud assigns it", l.spec.Provider)
	case len(l.spec.Servers) > 0 && (taken || !address.IsGlobalUnicast()):
		l.invalid(path, strconv.Quote(text), "must be a free address in the LAN that the servers share")
	}
}

// hasForServers reports whether the spec has a key that only works on servers. It refuses that key on other providers.
func (l *loader) hasForServers(path string) bool {
	if !l.spec.source.has(path) || !l.sound("devctl:provider") {
		return false
	}
	if l.spec.Provider != ProviderServers {
		l.invalid(path, "given", "must be left out with provider %s: it is for servers only", l.spec.Provider)
	}
	return l.spec.Provider == ProviderServers
}

func (l *loader) validateServerSettings() {
	l.hasForServers(patching.Setting)
	if !l.hasForServers(dnsrecords.Setting) {
		return
	}
	provider := kind.Value[string](l.spec.HostsDeployment(nil), dnsrecords.SettingProvider)
	for _, path := range []string{dnsrecords.SettingServer, dnsrecords.SettingKey} {
		switch given := l.spec.source.has(path); {
		case !l.sound(path):
		case provider == dnsrecords.RFC2136 && !given:
			l.missing(path, l.keys[path].want)
		case provider == dnsrecords.Cloudflare && given:
			l.invalid(path, "given", "must be left out with cloudflare: it is for rfc2136 only")
		}
	}
}
