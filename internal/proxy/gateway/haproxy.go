package gateway

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"devctl/api"
)

// ProxyFile is HAProxy's configuration in the containers of a gateway and of the router.
const ProxyFile = "/etc/haproxy/haproxy.cfg"

// hostName matches what can stand in this file as it is.
var hostName = regexp.MustCompile(`^(\*\.)?[a-z0-9][a-z0-9.-]*$`)

// preamble leaves idle connections to the stack's own proxies. Keepalives end those to an earlier holder of the
// endpoint, and retries outlast its move.
const preamble = `global
    maxconn 8000
    nbthread 2
    no strict-limits

defaults
    mode tcp
    retries 5
    timeout connect 1s
    timeout client 24d
    timeout server 24d
    option srvtcpka
    srvtcpka-idle 10s
    srvtcpka-intvl 5s
    srvtcpka-cnt 3
`

// rejectRule is admits for HAProxy.
func (n Network) rejectRule() string {
	return fmt.Sprintf("    tcp-request connection reject if { src %s } !{ src %s }\n", n.Prefix, n.Engine())
}

// proxyConfig returns HAProxy's configuration for the plain TCP ports, or "" if there are none.
func (c Config) proxyConfig() string {
	var b strings.Builder
	for _, p := range c.Ports {
		if p.Protocol == TCP {
			fmt.Fprintf(&b, "\nlisten port-%d\n    bind %s\n", p.Local, c.Inside(p))
			fmt.Fprintf(&b, "%s    server target %s\n", c.Network.rejectRule(), p.Address)
		}
	}
	if b.Len() == 0 {
		return ""
	}
	return preamble + b.String()
}

// Router shares port 443 of the loopback between all stacks, by their names. It does not decrypt anything.
type Router map[string]Sites

// Sites are the hosts of one stack.
type Sites struct {
	Network Network  `json:"network"`
	Hosts   []string `json:"hosts"` // sorted
}

// Owner returns the stack that has a host, or "".
func (r Router) Owner(host string) string {
	for stack, sites := range r {
		if slices.Contains(sites.Hosts, host) {
			return stack
		}
	}
	return ""
}

// ProxyConfig returns HAProxy's configuration.
func (r Router) ProxyConfig() string {
	var rejects, choices, wildcards, backends strings.Builder
	for _, stack := range slices.Sorted(maps.Keys(r)) {
		sites := r[stack]
		rejects.WriteString(sites.Network.rejectRule())
		for _, host := range sites.Hosts {
			if parent, isWildcard := strings.CutPrefix(host, api.WildcardPrefix); isWildcard {
				fmt.Fprintf(&wildcards, "    use_backend stack-%s if { req.ssl_sni,field(2,.,0) -i %s }\n", stack, parent)
			} else {
				fmt.Fprintf(&choices, "    use_backend stack-%s if { req.ssl_sni -i %s }\n", stack, host)
			}
		}
		fmt.Fprintf(&backends, "\nbackend stack-%s\n", stack)
		fmt.Fprintf(&backends, "    server endpoint %s:%d\n", sites.Network.Endpoint, api.HTTPSPort)
	}
	return preamble + fmt.Sprintf(`
frontend http
    bind :%d
    mode http
    timeout client 10s
    http-request redirect scheme https code 308

frontend https
    bind :%d
%s    tcp-request inspect-delay 10s
    tcp-request content accept if { req.ssl_hello_type 1 }
%s%s%s`, api.HTTPPort, api.HTTPSPort, &rejects, &choices, &wildcards, &backends)
}
