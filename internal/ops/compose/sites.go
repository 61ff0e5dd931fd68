package compose

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"go.yaml.in/yaml/v3"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/web/ingress"
	"devctl/stacks"
)

// hosts is the value of the key host: a site, a list of sites, or a mapping from sites to ports of the container.
type hosts struct {
	sites []string
	ports map[string]loose[int]
	wrong bool // it has none of these forms
}

func (h *hosts) UnmarshalJSON(text []byte) error {
	var one string
	switch {
	case json.Unmarshal(text, &one) == nil:
		h.sites = []string{one}
	case json.Unmarshal(text, &h.sites) == nil:
	case json.Unmarshal(text, &h.ports) == nil:
		h.sites = slices.Sorted(maps.Keys(h.ports))
	default:
		h.wrong = true
	}
	return nil
}

// sites obeys the keys host and port. A service without ports gets those of its image later.
func (l *reader) sites(out *Service, e extension) {
	path := "services." + out.Name + "." + extensionKey
	switch {
	case e.Host == nil:
		if e.Port != nil {
			l.report(path+".port", "only works with host")
		}
		return
	case e.Host.wrong || len(e.Host.sites) == 0:
		l.report(path+".host", "must be like wiki.example.com, [example.com, example.com/api], or {example.com: 80, admin.example.com: 9000}")
		return
	case len(e.Host.sites) > ingress.MaxSites:
		l.report(path+".host", "has %d entries, must be at most %d", len(e.Host.sites), ingress.MaxSites)
		return
	case e.Host.ports != nil && e.Port != nil:
		l.report(path+".port", "has no effect, because host names the ports: remove it")
	}

	for _, text := range e.Host.sites {
		site, err := ingress.ParseSite(text)
		if err != nil {
			l.report(path+".host", "has %.80q, which %s", text, err)
			continue
		}

		port, named := e.Host.ports[text]
		if !named && e.Port != nil {
			port, named = *e.Port, true
		}
		site.Port = port.value
		if named && !l.portsExist(out.Name, site.Port) {
			continue
		}

		if !named && ambiguous(out.Service) {
			l.report(path+".host", "could lead to several ports of the service: choose one with x-devctl.port")
		}
		out.Sites = append(out.Sites, site)
	}

	if slices.ContainsFunc(out.Sites, func(s api.Site) bool { return s.Port > 0 }) {
		out.AddSitePorts()
	}
}

// ambiguous reports whether a service has several ports, and none of them is the usual one.
func ambiguous(s api.Service) bool {
	return !s.HasPort(api.HTTPPort) && slices.ContainsFunc(s.Ports, func(p api.ServicePort) bool { return p.Target != s.Ports[0].Target })
}

// siteConflicts reports sites that are used twice, and published ports that the sites or the console's host need.
// It also reports wildcards that can get no certificate.
func (l *reader) siteConflicts(all []Service, spec *stacks.Spec) {
	plain := lists.Map(slices.Concat(l.earlier, all), func(s Service) api.Service { return s.Service })
	problems := append(ingress.Problems(plain), ingress.ConsoleClashes(plain, spec.ConsoleHost())...)
	if l.vault.Environment == "" {
		problems = append(problems, ingress.Uncertified(spec.HostsDeployment(plain))...)
	}
	for _, p := range problems {
		path := "services." + p.Service + "." + extensionKey + ".host"
		if p.Ports {
			path = "services." + p.Service + ".ports"
		}
		if p.Redirect {
			path = "services." + p.Service + "." + extensionKey + ".redirect"
		}
		l.report(path, "%s", p.Text)
	}
}

// noteMergedHosts notes where a later file adds hosts to those of an earlier one. That is Compose's rule for lists and
// mappings, but an override file usually means to replace them.
func (l *reader) noteMergedHosts() {
	earlier := map[string]string{} // files by service
	for _, d := range l.documents {
		services := valueAt(d.root, "services").Content
		for i := 1; i < len(services) && l.inSpec(d.file); i += 2 {
			name, host := services[i-1].Value, valueAt(services[i], extensionKey, "host")
			if host.Kind != yaml.SequenceNode && host.Kind != yaml.MappingNode {
				continue
			}
			if file := earlier[name]; file != "" && file != d.file && host.Tag != "!override" && host.Tag != "!reset" {
				l.addNote(stacks.Problem{
					File: d.file, Line: host.Line, Column: host.Column, Path: "services." + name + "." + extensionKey + ".host",
					Message: fmt.Sprintf("adds to the hosts in %s: write !override in front of it to replace them", file),
				})
			}
			earlier[name] = d.file
		}
	}
}
