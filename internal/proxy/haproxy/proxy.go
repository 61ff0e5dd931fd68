package haproxy

import (
	"path"
	"strings"

	"devctl/api"
	"devctl/units"
)

// Proxy is one of the two HAProxies on a node with services. Its value is the name of its unit.
type Proxy string

const (
	// ServicesProxy leads to the stack's own services. It reloads for other hostnames, ports and settings.
	ServicesProxy Proxy = units.ServicesProxyName
	// DatabaseProxy leads to PostgreSQL and Redis. It only reloads when the databases change.
	DatabaseProxy Proxy = units.DatabaseProxyName
)

// ServicesConfig is the configuration of the ServicesProxy.
var ServicesConfig = ServicesProxy.Config()

// Unit returns the name of the proxy's unit.
func (p Proxy) Unit() string { return string(p) }

// Config returns the path of the proxy's configuration.
func (p Proxy) Config() string { return p.file("haproxy.cfg") }

// Socket returns the socket of the proxy's master process.
func (p Proxy) Socket() string {
	if p == DatabaseProxy {
		return "/run/devctl/database-proxy/master.sock"
	}
	return api.ServicesProxySocket
}

func (p Proxy) name() string { return strings.TrimSuffix(p.Unit(), ".service") }

func (p Proxy) file(name string) string { return units.Config(p.Unit(), name) }

// stateDir has the files from which a new process learns what the agent has told the old one. A reboot deletes them.
func (p Proxy) stateDir() string { return path.Dir(p.Socket()) }
