package dnsrecords

import (
	"context"
	"time"

	"devctl/api"
	"devctl/internal/base/dial"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
)

const (
	probeTimeout = time.Second
	// patience is how long a server stays in the records after its last answer. It covers the restart of a proxy.
	patience = 10 * time.Second
)

// probes finds the servers that answer.
type probes struct {
	port int                  // at which the proxies serve hosts
	seen map[string]time.Time // the last answer, by public address
}

// answering returns the addresses that clients should use.
func (p *probes) answering(ctx context.Context, s kind.State) (addresses []string) {
	endpoint := s.Deployment.Endpoint
	if endpoint.Floating != "" {
		return []string{endpoint.Floating}
	}
	if p.seen == nil {
		p.seen = map[string]time.Time{}
	}
	for _, node := range s.Deployment.Nodes {
		public := endpoint.Servers[node.Name]
		if p.answers(ctx, s, node) {
			p.seen[public] = s.Time
		}
		if s.Time.Sub(p.seen[public]) < patience {
			addresses = append(addresses, public)
		}
	}
	staying := addresses
	for _, name := range kind.Resting(s.Values, s.Nodes) {
		staying = lists.Filter(staying, func(address string) bool { return address != endpoint.Servers[name] })
	}
	if len(staying) == 0 {
		return addresses
	}
	return staying
}

// answers asks a proxy through WireGuard. That uses the public address too, but also works behind NAT, and if the
// firewall only admits some clients.
func (p *probes) answers(ctx context.Context, s kind.State, node api.Identity) bool {
	if !s.Live(node.Name) { // without its agent, the proxy's routes get old
		return false
	}
	if len(s.Deployment.Hosts()) == 0 { // the port is closed
		return true
	}
	conn, err := dial.Timeout(ctx, kind.HostPort(node.Address, p.port), probeTimeout)
	return err == nil && conn.Close() == nil
}
