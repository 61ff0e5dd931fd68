package compose

import (
	"cmp"
	"encoding/json"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/kinds/services/containers"
	"devctl/internal/kinds/web/ingress"
)

// redirects is the value of the key redirect: a host or a list of hosts that lead to the service's first one, or a
// mapping from hosts to their targets.
type redirects struct {
	targets map[string]string // by host; empty for the service's first one
	wrong   bool              // it has none of these forms
}

func (r *redirects) UnmarshalJSON(text []byte) error {
	var listed hosts
	if _ = listed.UnmarshalJSON(text); listed.wrong || listed.ports != nil {
		r.wrong = json.Unmarshal(text, &r.targets) != nil
		return nil
	}
	r.targets = map[string]string{}
	for _, host := range listed.sites {
		r.targets[host] = ""
	}
	return nil
}

// front obeys the keys for what the proxy does in front of a service's hosts.
func (l *reader) front(out *Service, e extension) {
	path := "services." + out.Name + "." + extensionKey + "."
	if e.Host == nil {
		for key, set := range map[string]bool{
			"redirect": e.Redirect != nil, "error_page": e.ErrorPage != "",
			"log_requests": e.LogRequests.value, "sticky": e.Sticky.value,
		} {
			if set {
				l.report(path+key, "only works with host")
			}
		}
		return
	}
	out.Front.LogRequests = e.LogRequests.value
	out.Front.Sticky = e.Sticky.value
	if e.ErrorPage != "" {
		out.Front.ErrorPage = l.errorPage(path+"error_page", e.ErrorPage)
	}
	if e.Redirect != nil && len(out.Sites) > 0 {
		out.Sites = append(out.Sites, l.redirects(path+"redirect", out.Sites, *e.Redirect)...)
	}
}

// redirects returns the sites that lead to other hosts. own are those that the service answers.
func (l *reader) redirects(path string, own []api.Site, r redirects) (out []api.Site) {
	if r.wrong || len(r.targets) > ingress.MaxHosts {
		l.report(path, "must be like www.example.com, a list of at most %d hosts, or {old.example.com: example.com}", ingress.MaxHosts)
		return nil
	}
	main, _ := containers.MainSite(own)
	for _, text := range slices.Sorted(maps.Keys(r.targets)) {
		site, err := ingress.ParseSite(text)
		site.Redirect = cmp.Or(strings.ToLower(r.targets[text]), main.Host)
		switch {
		case err != nil:
			l.report(path, "has %.80q, which %s", text, err)
		case site.Redirect == "":
			l.report(path, "has no target for %s, because the service only has wildcards: write {%[1]s: HOST}", site)
		default:
			site.Port = own[0].Port // so the service needs no other port
			out = append(out, site)
		}
	}
	return out
}

// errorPage returns the content of a file, whose name is relative to the project's folder.
func (l *reader) errorPage(path, name string) string {
	if !filepath.IsAbs(name) {
		name = filepath.Join(l.project.WorkingDir, name)
	}
	page, err := readStart(name, ingress.MaxErrorPage+1)
	if err != nil {
		l.report(path, "must be a file with HTML: %s", err)
		return ""
	}
	if err := ingress.CheckErrorPage(string(page)); err != nil {
		l.report(path, "names %s, which %s", l.relative(name), err)
		return ""
	}
	return string(page)
}
