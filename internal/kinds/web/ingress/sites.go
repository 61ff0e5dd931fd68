package ingress

import (
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"devctl/api"
)

// Limits of a stack. Each worker reads all certificates twice a minute, and a host is a part of a file's name.
const (
	MaxHosts      = 100
	MaxSites      = 500
	maxHostLength = 200
	maxPathLength = 200
)

const label = `[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?`

var (
	hostName = regexp.MustCompile(`^(` + label + `\.)+[a-z]([a-z0-9-]{0,61}[a-z0-9])?$`) // the last part starts with a letter, unlike in an address
	pathName = regexp.MustCompile(`^(/[A-Za-z0-9._~-]+)*$`)
)

// ParseSite reads HOST or HOST/PATH. The error completes a sentence about the text.
func ParseSite(text string) (api.Site, error) {
	if strings.Contains(text, "://") {
		return api.Site{}, errors.New("must have no scheme: clients always use https")
	}
	host, _, _ := strings.Cut(text, "/")
	site := api.Site{Host: strings.ToLower(strings.TrimSuffix(host, ".")), Path: strings.TrimSuffix(text[len(host):], "/")}
	return site, checkSite(site)
}

// checkSite only accepts what can stand in the proxy's files as it is.
func checkSite(s api.Site) error {
	name := strings.TrimPrefix(s.Host, api.WildcardPrefix)
	switch {
	case len(s.Host) > maxHostLength || len(s.Path) > maxPathLength:
		return fmt.Errorf("must have at most %d characters in its name, and %d in its path", maxHostLength, maxPathLength)
	case strings.Contains(name, "*"), api.IsWildcard(s.Host) && !strings.Contains(name, "."):
		return errors.New("must have its wildcard in front of a domain with a dot, for example *.example.com")
	case strings.Contains(s.Host, ":"):
		return errors.New("must have no port: clients use 443, and x-devctl.port chooses the container's port")
	case !hostName.MatchString(name):
		return errors.New("must be a DNS name with a dot, in ASCII letters, digits and dashes, for example wiki.example.com")
	case path.Ext(s.Host) == path.Ext(api.ControllerName): // the stack's CA would certify a worker as a controller
		return fmt.Errorf("must not end in %s, which the stack uses itself", path.Ext(s.Host))
	case !pathName.MatchString(s.Path) || strings.Contains(s.Path+"/", "/../") || strings.Contains(s.Path+"/", "/./"):
		return errors.New("must have a plain path in letters, digits and - . _ ~, for example example.com/api/v1")
	}
	return nil
}

// Problem is why a service cannot be deployed with its sites, or with those of the others.
type Problem struct {
	Service string
	Text    string // completes a sentence about the service
	Ports   bool   // it is in the published ports, and not in the sites
	// Redirect is set if it is in a site that leads to another host.
	Redirect bool
}

// Problems checks the sites of all services of a stack.
func Problems(services []api.Service) (out []Problem) {
	owners, hosts := map[string]string{}, map[string]bool{}
	certificates := ownCertificates(services)
	for _, s := range services {
		no := func(format string, args ...any) {
			out = append(out, Problem{Service: s.Name, Text: fmt.Sprintf(format, args...)})
		}
		if len(s.Sites) > 0 && s.Trigger != nil {
			no("has a host, which only works for a service that runs all the time")
		}
		if err := CheckErrorPage(s.Front.ErrorPage); err != nil {
			no("has an error page that %s", err)
		}
		for _, site := range s.Sites {
			switch err, owner := checkSite(site), owners[site.String()]; {
			case err != nil:
				no("has %.80q, which %s", site, err)
			case site.Port != 0 && !s.HasPort(site.Port):
				no("leads %s to port %d, which the service does not have", site, site.Port)
			case site.Certificate != "" && site.Certificate != certificates[site.Host]:
				no("has another certificate for %s than a service with the same host: keep one %s", site.Host, CertificateKey)
			case site.Redirects() && checkRedirect(site, services) != nil:
				text := fmt.Sprintf("has %s, which %s", site, checkRedirect(site, services))
				out = append(out, Problem{Service: s.Name, Text: text, Redirect: true})
			case owner == s.Name:
				no("has %s twice: remove one", site)
			case owner != "":
				no("has %s, as %s does: choose another name, or add a path such as %[1]s/%[3]s", site, owner, s.Name)
			default:
				owners[site.String()], hosts[site.Host] = s.Name, true
			}
			if len(hosts) > MaxHosts || len(owners) > MaxSites {
				no("exceeds the limits of a stack: %d names, and %d with their paths", MaxHosts, MaxSites)
				return out
			}
		}
	}
	if first := slices.IndexFunc(services, func(s api.Service) bool { return len(s.Sites) > 0 }); first >= 0 {
		out = append(out, clashes(services, services[first].Name)...)
	}
	return out
}

// clashes returns the services that publish a port of the front. owner has one of its hosts.
func clashes(services []api.Service, owner string) (out []Problem) {
	for _, s := range services {
		for _, p := range s.Ports {
			if p.Published == api.HTTPPort || p.Published == api.HTTPSPort {
				out = append(out, Problem{Service: s.Name, Ports: true,
					Text: fmt.Sprintf("publishes port %d, which the host of %s needs: use x-devctl.host instead, or choose another port", p.Published, owner)})
			}
		}
	}
	return out
}
