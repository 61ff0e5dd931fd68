// Package externalbalancer puts the user's own servers behind a TCP load balancer that devctl does not manage, such as
// that of a hosting company.
package externalbalancer

import (
	"net/netip"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/proxy/haproxy"
)

// Kind has no units: the proxies of the servers answer the load balancer.
var Kind = kind.Kind{
	Spec:   kind.Spec{Settings: settings, Ports: ports},
	Health: kind.Health{Conditions: notes},
	Agent:  kind.Agent{Roles: []api.Role{api.RoleWorker}, Run: runAgent},
}

// Setting is the key in the spec.
const Setting = "devctl:endpoint.balancers"

// HealthPort is where the load balancer checks a server.
const HealthPort = haproxy.HealthPort

var settings = []kind.Setting{{
	Key: Setting, Default: []string{}, Optional: true, Example: "10.0.0.5/32", Check: checkRange,
	Want: "a list of IPv4 ranges, for example [10.0.0.5/32]",
	Doc: "Ranges from which a TCP load balancer connects to your own servers. At the ports 80 and 443, it must use " +
		"the PROXY protocol. It checks port 7030 with HTTP. Default: none.",
}}

// minBits refuses ranges that are larger than any company's network.
const minBits = 8

func checkRange(text string) string {
	prefix, err := netip.ParsePrefix(text)
	switch {
	case err != nil, !prefix.Addr().Is4():
		return "must be an IPv4 range, for example 10.0.0.5/32"
	case prefix != prefix.Masked():
		return "must be " + prefix.Masked().String() + ": the bits after the prefix must be zero"
	case prefix.Bits() < minBits:
		return "must only have the load balancer: each machine in it can claim the address of any visitor"
	}
	return ""
}

// Ranges returns from where the load balancer connects.
func Ranges(d api.Deployment) []string { return kind.Value[[]string](d, Setting) }

// Used reports whether the stack is behind a load balancer.
func Used(d api.Deployment) bool { return len(Ranges(d)) > 0 }

// ForProxies returns what the proxies must know about it.
func ForProxies(d api.Deployment) haproxy.External {
	return haproxy.External{Ranges: Ranges(d)}
}

func ports(d api.Deployment) []kind.Port {
	if !Used(d) {
		return nil
	}
	health := kind.Open("health", api.RoleWorker, HealthPort, HealthPort, kind.Balancers)
	return []kind.Port{health.Of("the checks of the load balancer")}
}
