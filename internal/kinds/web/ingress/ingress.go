// Package ingress gives the stack's services HTTPS by name. It checks their sites, and keeps a certificate for each host. Package routes
// puts both into the proxies.
package ingress

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/version"
	"devctl/internal/kinds/kind"
	"devctl/internal/proxy/haproxy"
)

// Kind has no units: the proxies of the workers serve the sites.
var Kind = kind.Kind{
	Keeper:    newKeeper,
	Spec:      kind.Spec{Settings: settings, Ports: ports},
	Admission: kind.Admission{Obstacles: obstacles, Supports: supports},
	Health:    kind.Health{Status: status, Notes: notes, Metrics: metrics},
	Agent:     kind.Agent{Roles: []api.Role{api.RoleWorker}, Run: runAgent, Renews: renews, Renew: renew},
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

func obstacles(d api.Deployment, _ []api.Assignment) (out []string) {
	clashes := slices.Concat(ConsoleClashes(d.Services, d.ConsoleHost()), takenHosts(d))
	for _, p := range slices.Concat(Problems(d.Services), clashes, Uncertified(d)) {
		out = append(out, fmt.Sprintf("service %q %s", p.Service, p.Text))
	}
	if problem := issuerOf(d).problem(d.Endpoint.Platform); problem != "" {
		out = append(out, problem)
	}
	return out
}

// takenHosts returns the hosts of environments that the stack's own services have too. With a path of such a host, an
// environment would get the cookies of its users.
func takenHosts(d api.Deployment) (out []Problem) {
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

// supports refuses sites while a main node would leave them out when it leads.
func supports(_, after api.Deployment, nodes kind.Nodes) error {
	lacksHosts := nodes.RefuseOld("would ignore x-devctl.host", func(n api.NodeRecord) bool {
		return n.Role == api.RoleMain && version.Hosts.MissingIn(n.Version) && Used(after)
	})
	usesNew := len(ownCertificates(after.Services)) > 0 || slices.ContainsFunc(after.Hosts(), api.IsWildcard)
	lacksNew := nodes.RefuseOld("knows neither wildcards nor "+CertificateKey, func(n api.NodeRecord) bool {
		return n.Role == api.RoleMain && version.Wildcards.MissingIn(n.Version) && usesNew
	})
	usesPages := slices.ContainsFunc(after.Services, func(s api.Service) bool { return s.Front != api.Front{} || len(s.RedirectURLs()) > 0 })
	lacksPages := nodes.RefuseOld("would ignore redirect, error_page and log_requests", func(n api.NodeRecord) bool {
		return n.Role == api.RoleMain && version.FrontPages.MissingIn(n.Version) && usesPages
	})
	usesCookieOrGzip := Compresses(after) || slices.ContainsFunc(after.Services, func(s api.Service) bool { return s.Front.Sticky })
	lacksCookieAndGzip := nodes.RefuseOld("would ignore x-devctl.sticky and "+compressKey, func(n api.NodeRecord) bool {
		return n.Role == api.RoleMain && version.StickyAndCompress.MissingIn(n.Version) && usesCookieOrGzip
	})
	return cmp.Or(lacksHosts, lacksNew, lacksPages, lacksCookieAndGzip)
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
