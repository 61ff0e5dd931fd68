package gateway

import (
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"devctl/api"
)

// Wants are what the clients of a stack connect to.
type Wants struct {
	Endpoint netip.Addr
	Targets  []Target
	Hosts    []string
	CA       string // as in a Config
	// Complete is set if these are all of them, so that others can be closed.
	Complete bool
}

// AddPort adds a port of the endpoint, unless it is 0.
func (w *Wants) AddPort(port int, protocol Protocol) {
	if port > 0 {
		w.Targets = append(w.Targets, Target{netip.AddrPortFrom(w.Endpoint, uint16(port)), protocol})
	}
}

// AddAddress adds IP:PORT, and ignores other texts.
func (w *Wants) AddAddress(address string, protocol Protocol) {
	if parsed, err := netip.ParseAddrPort(address); err == nil {
		w.Targets = append(w.Targets, Target{parsed, protocol})
	}
}

// serverBlock is how many ports of servers on request are published together. A new port restarts the gateway, and
// each port makes that slower.
const serverBlock = 4

// AddServer adds the port of a Redis or PostgreSQL server, and those that the next ones will get.
func (w *Wants) AddServer(port int) {
	if port == 0 {
		return
	}
	for i := range serverBlock {
		w.AddPort(port-port%serverBlock+i, TCP)
	}
}

// AddStatus adds what a status shows. CA must be set before.
func (w *Wants) AddStatus(st api.Status) {
	for _, service := range st.Services {
		for _, p := range service.Ports {
			w.AddPort(p.Published, TCP)
		}
		for _, p := range service.UDP {
			w.AddPort(p.Published, UDP)
		}
	}

	for _, text := range st.URLs() {
		if u, err := url.Parse(text); err == nil && hostName.MatchString(u.Host) && !slices.Contains(w.Hosts, u.Host) {
			w.Hosts = append(w.Hosts, u.Host)
		}
	}
	if stats, err := url.Parse(st.Endpoint.StatsURL); err == nil {
		w.AddAddress(stats.Host, TCP)
	}

	w.AddServer(api.FirstServerPort)
	w.AddServer(api.FirstPostgresPort)
	for _, server := range st.Postgres {
		w.AddServer(server.Port)
	}

	w.AddPort(st.Endpoint.Port, Cluster)
	for i, shard := range st.Redis.Shards {
		if w.CA != "" { // the members send their clients to the endpoint
			for _, port := range api.RedisShardPorts(i + 1) {
				w.AddPort(port, Cluster)
			}
		}
		w.AddAddress(shard.Primary.Address, Cluster)
		for _, replica := range shard.Replicas {
			w.AddAddress(replica.Address, Cluster)
		}
	}
}

// IsLocalhost reports whether browsers and curl lead a host to the loopback, whatever DNS and /etc/hosts say.
func IsLocalhost(host string) bool { return strings.HasSuffix(host, ".localhost") }
