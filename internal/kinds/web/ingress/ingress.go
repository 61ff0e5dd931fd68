// Package ingress gives the stack's services HTTPS by name. It checks their sites, and keeps a certificate for each host. Package routes
// puts both into the proxies.
package ingress

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/proxy/haproxy"
)

// Kind has no units: the proxies of the workers serve the sites.
var Kind = kind.Kind{
	Keeper:    newKeeper,
	Spec:      kind.Spec{Settings: settings, Ports: ports},
	Admission: kind.Admission{Obstacles: obstacles},
	Health:    kind.Health{Status: status, Conditions: conditions, Metrics: metrics},
	Agent:     kind.Agent{Roles: []api.Role{api.RoleWorker}, Run: runAgent},
	Archives:  archives,
}

// runAgent gives the node's proxy each new certificate and token at once.
func runAgent(ctx context.Context, n kind.Node) error { return n.FollowSecrets(ctx, hostSecrets) }

// Used reports whether a service or the console has a host.
func Used(d api.Deployment) bool {
	return d.ConsoleHost() != "" || slices.ContainsFunc(d.Services, func(s api.Service) bool { return len(s.Sites) > 0 })
}

// ports have the names of published ones, so a cloud keeps its rules when a host replaces such a port. ACME servers do not say from where
// they connect.
func ports(d api.Deployment) []kind.Port {
	forApps := len(d.Apps.Names) > 0 && len(clashes(d.Services, "")) == 0 // their first host needs no update
	if !Used(d) && !forApps {
		return nil
	}
	open := func(port int) kind.Port {
		return kind.Open(fmt.Sprint("port-", port), api.RoleWorker, port, port, kind.Clients)
	}
	plain := open(api.HTTPPort)
	plain.Public = issuerOf(d).directory != ""
	return []kind.Port{plain, open(api.HTTPSPort)}
}

func obstacles(d api.Target, _ []api.Assignment) (out []string) {
	clashes := slices.Concat(ConsoleClashes(d.Services, d.ConsoleHost()), takenHosts(d))
	for _, p := range slices.Concat(Problems(d.Services), clashes, Uncertified(d.Deployment)) {
		out = append(out, fmt.Sprintf("service %q %s", p.Service, p.Text))
	}
	if problem := issuerOf(d.Deployment).problem(d.Endpoint.Platform); problem != "" {
		out = append(out, problem)
	}
	return out
}

// takenHosts returns the hosts of environments that the stack's own services have too. With a path of such a host, an
// environment would get the cookies of its users.
func takenHosts(d api.Target) (out []Problem) {
	own := api.Hosts(d.OwnServices())
	for _, s := range d.Services {
		for _, host := range api.Hosts([]api.Service{s}) {
			if s.OfEnvironment != "" && slices.Contains(own, host) {
				text := fmt.Sprintf("has %s, which is a host of the stack: environment %s needs another name", host, s.OfEnvironment)
				out = append(out, Problem{Service: s.Name, Text: text})
			}
		}
	}
	return out
}

// Workers can read these secrets. Services cannot name them.
const (
	thumbprintSecret = api.InstancePrefix + "_acme"
	hostSecrets      = api.InstancePrefix + "_host_"
	tokensSecret     = hostSecrets + "tokens" // of challenges; no host has this name, which lacks a dot
)

// secretOf returns the secret with a host's certificate.
func secretOf(host string) string { return hostSecrets + strings.ReplaceAll(host, "*", "_") }

func placeholder(secret string) string { return "${secret:" + secret + "}" }

// Certificates returns the placeholders of the certificates by host.
func Certificates(d api.Deployment) map[string]string {
	out := map[string]string{}
	for _, host := range d.Hosts() {
		out[host] = placeholder(secretOf(host))
	}
	maps.Copy(out, ownCertificates(d.Services))
	return out
}

// Challenges returns the placeholders of what the proxies need to answer an ACME server, if the stack uses one.
func Challenges(d api.Deployment) haproxy.Challenges {
	if issuerOf(d).directory == "" {
		return haproxy.Challenges{}
	}
	return haproxy.Challenges{Thumbprint: placeholder(thumbprintSecret), Tokens: placeholder(tokensSecret)}
}
