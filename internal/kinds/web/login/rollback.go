package login

import (
	"slices"

	"devctl/api"
)

// KeepAuth returns the services of an earlier deployment with the logins that their names or sites have now. Otherwise a failure of
// any service would open a host again, or let a removed user back in.
func KeepAuth(earlier, now []api.Service) []api.Service {
	out := slices.Clone(earlier)
	for i, old := range out {
		for _, s := range now {
			sharesSite := slices.ContainsFunc(s.URLs(), func(url string) bool { return slices.Contains(old.URLs(), url) })
			if s.Auth != nil && len(old.Sites) > 0 && (s.Name == old.Name || sharesSite) {
				out[i].Auth, out[i].Ports = s.Auth, Unpublish(old, old.Ports)
			}
		}
	}
	return out
}

// Unpublish returns the ports without the published ones that would lead around the login of a service.
func Unpublish(s api.Service, ports []api.ServicePort) []api.ServicePort {
	ports = slices.Clone(ports)
	for i, p := range ports {
		if leadsAround(s, p) {
			ports[i].Published = 0
		}
	}
	return ports
}
