package agent

import (
	"crypto/tls"
	"net"
	"strconv"

	"devctl/api"
	"devctl/internal/base/liveness"
	"devctl/internal/kinds/kind"
	"devctl/units"
)

// probesOf returns how to find out whether the servers of a node hang, by unit. config has the node's certificate.
func probesOf(self api.Identity, config *tls.Config, all []kind.Agent, assigned []api.Assignment) map[string]liveness.Probe {
	out := map[string]liveness.Probe{}
	if self.Role == api.RoleMain {
		handshake := func(host string, port int) liveness.Probe {
			return liveness.Handshake(net.JoinHostPort(host, strconv.Itoa(port)), config)
		}
		out[units.EtcdName] = handshake("127.0.0.1", api.EtcdClientPort)
		out[units.EtcdGateName] = handshake(self.Address, api.EtcdClientPort) // it is also silent while etcd is, and a restart costs nothing then
		out[units.ControllerName] = handshake(self.Address, api.ControllerPort)
	}
	for _, a := range assigned {
		for _, k := range all {
			if k.Probe == nil {
				continue
			}
			if probe := k.Probe(self, a); probe != nil {
				out[a.Unit] = probe
			}
		}
	}
	return out
}
