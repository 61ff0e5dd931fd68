package api

import (
	"cmp"
	"slices"
	"strings"

	"devctl/internal/base/lists"
)

// Ports of the endpoint that all sites share.
const (
	HTTPPort  = 80
	HTTPSPort = 443
)

// PortFor returns the node's port at which an instance serves the visitors of a site of its next version, or 0.
func (i Instance) PortFor(site Site) int {
	switch {
	case slices.Contains(i.SitePorts, site.Port):
		return i.Ports[site.Port]
	case len(i.SitePorts) > 0:
		return i.Ports[i.SitePorts[0]]
	}
	return 0
}

// Site is a name at which clients reach a service with HTTPS.
type Site struct {
	Host string `json:"host"`           // in lower case; may be a wildcard
	Path string `json:"path,omitempty"` // like /api, and all below it; "" is the whole host
	Port int    `json:"port,omitempty"` // in the container; 0: see Service.PortOf
	// Certificate is the placeholder of the user's certificate for the host, with its key. Without it, the stack gets one.
	Certificate string `json:"certificate,omitempty"`
	// Redirect is the host to which clients are sent, with the same path and query. The service then gets no requests.
	Redirect string `json:"redirect,omitempty"`
}

// Front is what the proxy does for all sites of a service. No instance depends on it.
type Front struct {
	// ErrorPage is the HTML that visitors get while no instance answers. Empty means devctl's own page.
	ErrorPage string `json:"errorPage,omitempty"`
	// LogRequests means that the proxy logs all requests, and not only those that are slow or fail.
	LogRequests bool `json:"logRequests,omitempty"`
	// Sticky means that a cookie keeps each visitor on one instance.
	Sticky bool `json:"sticky,omitempty"`
}

// Redirects reports whether the site only leads to another host.
func (s Site) Redirects() bool { return s.Redirect != "" }

// WildcardPrefix starts a host that stands for all names with one more label, as in a certificate.
const WildcardPrefix = "*."

// IsWildcard reports whether a host is like *.example.com.
func IsWildcard(host string) bool { return strings.HasPrefix(host, WildcardPrefix) }

// WildcardOf returns the wildcard that includes a host.
func WildcardOf(host string) string {
	_, parent, _ := strings.Cut(host, ".")
	return WildcardPrefix + parent
}

// String returns the site as users write it.
func (s Site) String() string { return s.Host + s.Path }

// URL returns what a browser opens.
func (s Site) URL() string { return "https://" + s.String() }

// WebPorts are the ports of containers on which web servers usually listen, the most likely one first.
var WebPorts = []int{HTTPPort, 8080, 8000, 3000, 5000, 8008, 8081, 8888, 9090}

// PortOf returns the port in the container for a site. Unless the site names it, this is the first of the WebPorts that the service has,
// or else its first port. The ports may come from the image, so the Compose file alone does not tell.
func (s Service) PortOf(site Site) int {
	if site.Port > 0 || len(s.Ports) == 0 {
		return cmp.Or(site.Port, HTTPPort)
	}
	for _, port := range WebPorts {
		if s.HasPort(port) {
			return port
		}
	}
	return s.Ports[0].Target
}

// HasPort reports whether other services reach this TCP port of the container.
func (s Service) HasPort(target int) bool {
	return slices.ContainsFunc(s.Ports, func(p ServicePort) bool { return p.Target == target })
}

// HasSiteAt reports whether a site leads to this port of the container.
func (s Service) HasSiteAt(target int) bool {
	return slices.ContainsFunc(s.Sites, func(site Site) bool { return s.PortOf(site) == target })
}

// AddSitePorts adds the ports that only the sites of the service name.
func (s *Service) AddSitePorts() {
	for _, site := range s.Sites {
		if port := s.PortOf(site); !s.HasPort(port) {
			s.Ports = append(s.Ports, ServicePort{Target: port})
		}
	}
}

// URLs returns those of the sites that the service answers itself.
func (s Service) URLs() (out []string) {
	return lists.Map(slices.DeleteFunc(slices.Clone(s.Sites), Site.Redirects), Site.URL)
}

// RedirectURLs returns those of its other sites.
func (s Service) RedirectURLs() []string {
	return lists.Map(lists.Filter(s.Sites, Site.Redirects), Site.URL)
}

// Hosts returns the hosts of all sites, sorted, each once.
func Hosts(services []Service) (out []string) {
	for _, s := range services {
		for _, site := range s.Sites {
			out = append(out, site.Host)
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}
