package login

import (
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"unicode/utf8"

	"devctl/api"
	"devctl/internal/sso"
)

const (
	maxItems = 1000 // in each list of an Auth
	// maxItemLength is not in the patterns, where counted repeats would cost each program megabytes at its start.
	maxItemLength = 255
)

const domain = `[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*`

var (
	validEmail  = regexp.MustCompile(`^[a-z0-9._%+'=-]+@` + domain + `$`)
	validDomain = regexp.MustCompile(`^` + domain + `$`)
	validGroup  = regexp.MustCompile(`^[^\p{C}]+$`)
)

// Problems returns why a service cannot have its Auth. Each completes a sentence that starts with the name of this key.
func Problems(s api.Service, provider sso.Provider) (out []string) {
	if s.Auth == nil {
		return nil
	}
	if len(s.Sites) == 0 {
		out = append(out, "only works for a service with x-devctl.host")
	}
	for _, host := range api.Hosts([]api.Service{s}) {
		if api.IsWildcard(host) { // the login would send its tickets to any such name, also to one on another server
			out = append(out, fmt.Sprintf("does not work with the wildcard %s: list each name", host))
		}
	}
	for _, p := range s.Ports {
		if leadsAround(s, p) {
			out = append(out, fmt.Sprintf("does not protect the published port %d: move port %d from ports to expose", p.Published, p.Target))
		}
	}
	check := func(key string, items []string, valid *regexp.Regexp, example string) {
		if len(items) > maxItems {
			out = append(out, fmt.Sprintf("has %d %s, must have at most %d", len(items), key, maxItems))
			return
		}
		for _, item := range items {
			if utf8.RuneCountInString(item) > maxItemLength || !valid.MatchString(item) {
				out = append(out, fmt.Sprintf("has %.80q under %s, must be like %s", item, key, example))
			}
		}
	}
	check("emails", s.Auth.Emails, validEmail, "alice@example.com")
	check("domains", s.Auth.Domains, validDomain, "example.com")
	check("groups", s.Auth.Groups, validGroup, "developers")
	check("callers", s.Auth.Callers, validGroup, "web")
	if provider.Public() && !s.Auth.Limited() {
		out = append(out, fmt.Sprintf("would admit anyone with an account at %s: limit it, for example with {domains: [example.com]}", provider.Issuer))
	}
	return out
}

// CallerProblems is Problems for the callers of a service. Controllers ignore such callers, because a rollback can
// remove one.
func CallerProblems(s api.Service, all []api.Service) (out []string) {
	if s.Auth == nil {
		return nil
	}
	hosts := api.Hosts([]api.Service{s})
	reaches := func(from api.Site) bool { return len(sso.Reachable(from.Host, hosts)) > 0 }
	for _, name := range s.Auth.Callers {
		at := slices.IndexFunc(all, func(other api.Service) bool { return other.Name == name && other.Auth != nil })
		if at < 0 {
			out = append(out, fmt.Sprintf("has %.80q under callers, must be the name of a service with auth", name))
		} else if !slices.ContainsFunc(all[at].Sites, reaches) {
			out = append(out, fmt.Sprintf("has the caller %s, which needs another host in the same domain", name))
		}
	}
	return out
}

// leadsAround reports whether clients could reach the pages of a service at a port, without its login.
func leadsAround(s api.Service, p api.ServicePort) bool {
	ofSite := slices.ContainsFunc(s.Sites, func(site api.Site) bool { return s.PortOf(site) == p.Target })
	likelyWeb := p.HTTP || p.Target == api.HTTPSPort || slices.Contains(api.WebPorts, p.Target)
	return p.Published > 0 && (ofSite || likelyWeb)
}

// obstacles returns the mistakes in a deployment. Controllers check them too, because a client can send anything.
func obstacles(d api.Target, _ []api.Assignment) (out []string) {
	site := SiteOf(d.Deployment)
	for _, s := range d.Services {
		for _, problem := range Problems(s, site.Provider) {
			out = append(out, fmt.Sprintf("x-devctl.auth of %s %s", s.Name, problem))
		}
	}
	for _, m := range ConsoleMistakes(d.Deployment) {
		out = append(out, m.Key+" "+m.Text)
	}
	if Used(&d.Deployment) && site.Host != "" && !slices.Contains(d.Hosts(), site.Host) {
		out = append(out, fmt.Sprintf("%s is %s, but no service has this host", SettingHost, site.Host))
	}
	return out
}

// IssuerPort returns the port in the URL of a provider, that of HTTPS if it has none, or 0 if it is invalid.
func IssuerPort(issuer string) int {
	parsed, err := url.Parse(issuer)
	if err != nil {
		return 0
	}
	if parsed.Port() == "" {
		return api.HTTPSPort
	}
	port, err := strconv.ParseUint(parsed.Port(), 10, 16)
	if err != nil {
		return 0
	}
	return int(port)
}
