package environments

import (
	"slices"
	"strings"

	"devctl/api"
)

// Reduce returns the services of a project without what only the stack's own may have: published ports, redirects, growth,
// metrics, and tasks that alarms run.
func Reduce(project []api.Service) (out []api.Service) {
	for _, s := range project {
		if s.Trigger != nil && s.Trigger.Alarm != nil {
			continue
		}
		s.Ports, s.UDP, s.Certificate = unpublished(s.Ports), unpublished(s.UDP), ""
		s.Autoscale, s.Metrics, s.Control = nil, api.ServiceMetrics{}, api.Control{}
		s.Sites = edited(s.Sites, func(site *api.Site) { site.Certificate = "" })
		s.Sites = slices.DeleteFunc(s.Sites, api.Site.Redirects)
		if s.Global {
			s.Global, s.Instances = false, 1
		}
		if len(s.Folders) > 0 { // one copy is enough for data that is deleted soon
			s.Volumes, s.Folders, s.StartFirst = s.Stored(), nil, false
		}
		out = append(out, s)
	}
	return out
}

func unpublished(ports []api.ServicePort) (out []api.ServicePort) {
	for _, p := range ports {
		if !slices.ContainsFunc(out, func(other api.ServicePort) bool { return other.Target == p.Target }) {
			p.Published = 0
			out = append(out, p)
		}
	}
	return out
}

// isolate returns the services of a project as they run in an environment. They share no name, network, volume or
// database with others, even if their files call it external. They reach each other under their usual names.
func isolate(e api.Environment, project []api.Service) []api.Service {
	rename := func(service *string) { *service = shorten(e.Name + "-" + *service) }
	return edited(Reduce(project), func(s *api.Service) {
		s.Aliases = append([]string{s.Name}, s.Aliases...)
		rename(&s.Name)
		s.Network.Joins = ownNetworks(e, s.Network.Joins)
		s.Volumes = edited(s.Volumes, func(v *api.Volume) { v.Name = e.Scope() + v.Name })
		s.Sites = edited(s.Sites, func(site *api.Site) { site.Host = HostIn(e.Name, site.Host) })
		if s.Check != nil && s.Check.Host != "" {
			s.Check = new(*s.Check)
			s.Check.Host = HostIn(e.Name, s.Check.Host)
		}
		s.DependsOn = edited(s.DependsOn, func(d *api.Dependency) { rename(&d.Service) })
		if s.Trigger != nil {
			s.Trigger = new(*s.Trigger)
			s.Trigger.Watches = edited(s.Trigger.Watches, rename)
		}
		if s.Auth != nil {
			s.Auth = new(*s.Auth)
			s.Auth.Callers = edited(s.Auth.Callers, rename)
		}
		if s.Server != "" {
			s.Server = shorten(e.Scope() + s.Server)
		}
		isolateDatabase(e, s)
	})
}

// HostIn puts the environment's name in front of a host, but behind its wildcard.
func HostIn(environment, host string) string {
	if parent, isWildcard := strings.CutPrefix(host, api.WildcardPrefix); isWildcard {
		return api.WildcardPrefix + environment + "." + parent
	}
	return environment + "." + host
}

// edited returns a copy of a list in which edit has changed each item.
func edited[T any](list []T, edit func(*T)) []T {
	list = slices.Clone(list)
	for i := range list {
		edit(&list[i])
	}
	return list
}

func ownNetworks(e api.Environment, joins map[string][]string) map[string][]string {
	if len(joins) == 0 {
		joins = map[string][]string{api.DefaultNetwork: nil}
	}
	out := map[string][]string{}
	for network, aliases := range joins {
		out[e.Scope()+network] = aliases
	}
	return out
}

// shorten replaces the end of a name with a hash if it is too long for a service or a database. A scope stays whole.
func shorten(name string) string {
	const longest, hashed = 40, 8
	if len(name) <= longest {
		return name
	}
	return name[:longest-hashed] + api.HashOf(name)[:hashed]
}
