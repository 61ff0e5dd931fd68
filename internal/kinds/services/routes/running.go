package routes

import (
	"context"
	"encoding/json"
	"os"
	"strconv"
	"sync"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/proxy/haproxy"
	"devctl/internal/proxy/keepalived"
)

// PauseTable has the rules that let clients wait while this node's proxy restarts.
const PauseTable = haproxy.PauseTable

// StreamTOS marks the connections of WebSockets and event streams to instances.
const StreamTOS = haproxy.StreamTOS

// AddressMoves reports whether this node takes turns with others in having the endpoint's address.
func AddressMoves() bool {
	_, err := os.Stat(keepalived.ConfigFile)
	return err == nil
}

// nodeProxy is a proxy of this node.
type nodeProxy struct {
	haproxy.Proxy
	mu   sync.Mutex
	text string // of the file from which it has last read its routes
	last running
}

// running is a proxy with its current routes.
type running struct {
	haproxy.Proxy
	haproxy.Routes
}

var (
	databaseProxy = &nodeProxy{Proxy: haproxy.DatabaseProxy}
	servicesProxy = &nodeProxy{Proxy: haproxy.ServicesProxy}
)

// runningProxies returns those that the node has, the one for databases first.
func runningProxies() (all []running) {
	for _, p := range []*nodeProxy{databaseProxy, servicesProxy} {
		if now := p.read(); now.Proxy != "" {
			all = append(all, now)
		}
	}
	return all
}

// read returns the zero value if the node does not have the proxy.
func (p *nodeProxy) read() running {
	p.mu.Lock()
	defer p.mu.Unlock()

	text, err := os.ReadFile(p.RoutesFile())
	if err != nil {
		return running{}
	}
	if string(text) == p.text {
		return p.last
	}

	p.text = string(text)
	p.last = running{Proxy: p.Proxy}
	_ = json.Unmarshal(text, &p.last.Routes) // the controllers have written it
	return p.last
}

// former returns the sockets of the proxies whose old processes may still have connections to this one's databases.
// See docs/dev/decisions/moves.md.
func (p running) former() []string {
	if p.Proxy == haproxy.DatabaseProxy {
		return []string{haproxy.ServicesProxy.Socket()}
	}
	return nil
}

// Neighbours returns the other addresses (host:port) that share their clients with one of these, in this node's proxy.
func Neighbours(own []string) []string { return servicesProxy.read().Neighbours(own) }

// PublishedPorts returns the ports that this node's proxies have open for clients.
func PublishedPorts() []string {
	return lists.Map(lists.Union(servicesProxy.read().Published, databaseProxy.read().Published), strconv.Itoa)
}

// HTTPPorts returns the ports at a node's address to which the proxies send HTTP requests.
func HTTPPorts(address string) []string { return servicesProxy.read().HTTPPorts(address) }

// Worker identifies the process of this node's proxy that accepts connections. It is "" if the proxy does not answer.
func Worker(ctx context.Context) string { return haproxy.Worker(ctx, api.ServicesProxySocket) }

// proxyOf returns the proxy that a unit runs.
func proxyOf(unit string) (p haproxy.Proxy, found bool) {
	p = haproxy.Proxy(unit)
	return p, p == haproxy.ServicesProxy || p == haproxy.DatabaseProxy
}
