package compose

import (
	"cmp"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"devctl/api"
	"devctl/internal/kinds/services/containers"
)

// check is a page that answers while the service works. It has either a path or a URL.
type check struct {
	Path      string     `json:"path"`
	URL       string     `json:"url"`
	Expect    string     `json:"expect"`
	Interval  string     `json:"interval"`
	Tolerance loose[int] `json:"tolerance"`
}

// check translates the key of this name.
func (l *reader) check(path string, s Service, c check) *api.URLCheck {
	var out *api.URLCheck
	switch {
	case c.Path != "" && c.URL != "":
		l.report(path, "has both path and url: remove one of them")
	case c.Path != "", c.URL == "" && len(s.Sites) > 0:
		out = l.checkOfPath(path+".path", s.Service, c.Path)
	default:
		out = l.checkOfURL(path+".url", s.Service, c.URL)
	}
	if out == nil {
		return nil
	}
	if c.Tolerance.value < 0 {
		l.report(path+".tolerance", "is %d, must be 1 or more", c.Tolerance.value)
	}
	out.Expect = c.Expect
	out.Interval = l.period(path+".interval", c.Interval, defaultCheck)
	out.Tolerance = cmp.Or(c.Tolerance.value, defaultTolerance)
	return out
}

// checkOfPath returns a check that asks as a visitor does.
func (l *reader) checkOfPath(key string, s api.Service, path string) *api.URLCheck {
	u, err := url.ParseRequestURI(path)
	switch {
	case err != nil || !strings.HasPrefix(path, "/"):
		l.report(key, "is %q, must be like /up", path)
		return nil
	case len(s.Sites) == 0:
		l.report(key, "only works with host: write url: http://127.0.0.1:PORT%s instead", u.RequestURI())
		return nil
	}
	return AsVisitor(s, api.URLCheck{Path: u.RequestURI()})
}

// AsVisitor returns a check with the host and the port of a service's main site. The port may change when the service
// gets those of its image.
func AsVisitor(s api.Service, c api.URLCheck) *api.URLCheck {
	site, found := containers.MainSite(s.Sites)
	if !found || site.Redirects() { // it only serves wildcards
		site = s.Sites[0]
	}
	c.Host = site.Host
	c.Port = s.PortOf(site)
	return &c
}

// checkOfURL returns a check that asks as a program in the container does.
func (l *reader) checkOfURL(key string, s api.Service, text string) *api.URLCheck {
	u, err := url.Parse(text)
	port := api.HTTPPort
	if err == nil && u.Port() != "" {
		port, err = strconv.Atoi(u.Port())
	}
	isLocal := err == nil && u.Scheme == "http" && slices.Contains([]string{"127.0.0.1", "localhost"}, u.Hostname())
	if isLocal && s.HasPort(port) {
		return &api.URLCheck{Port: port, Path: u.RequestURI()}
	}
	alternative := ""
	if len(s.Sites) > 0 {
		alternative = ". To ask as a visitor of its host does, write path: /PATH instead"
	}
	const rule = "must be http://127.0.0.1:PORT/PATH, with a port that the service has under ports or expose"
	l.report(key, "is %q, %s%s", text, rule, alternative)
	return nil
}
