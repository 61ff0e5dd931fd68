package routes

import (
	"slices"

	"devctl/api"
	"devctl/internal/kinds/web/externalbalancer"
	"devctl/internal/kinds/web/ingress"
	"devctl/internal/kinds/web/login"
	"devctl/internal/proxy/haproxy"
)

// frontOf returns the sites of the deployment, each with the instances of its service's listener. outdated has names of instances.
func frontOf(d api.Deployment, all []haproxy.Listener, outdated map[string]bool) haproxy.Front {
	external := externalbalancer.ForProxies(d)
	if !ingress.Used(d) {
		return haproxy.Front{External: external}
	}
	out := haproxy.Front{Certificates: ingress.Certificates(d), Challenges: ingress.Challenges(d), Trusted: d.Endpoint.TrustedProxies, Gate: login.Gate(d)}
	out.External = external
	console := d.ConsoleHost()
	if console != "" { // the gate leads its requests to the controllers
		out.Sites = []haproxy.Site{{Site: api.Site{Host: console, Port: api.ConsolePort}, Service: login.ConsoleService}}
	}
	compress := ingress.Compresses(d)
	for _, s := range d.Services {
		for _, wanted := range s.Sites {
			if wanted.Host == console { // a failed deployment has returned to services from before the console
				continue
			}
			wanted.Port = s.PortOf(wanted)
			site := haproxy.Site{Site: wanted, Service: s.Name, StopGrace: s.StopGrace, Front: s.Front}
			site.Compress = compress
			site.Replicas = s.Instances
			site.Databases = databasePorts(d, s)
			at := slices.IndexFunc(all, func(l haproxy.Listener) bool { return l.Service == s.Name && l.Port == site.Port })
			if at >= 0 && !s.Control.Stopped { // visitors must not wait for an instance that stops for good
				site.HTTP2 = all[at].HTTP2
				site.Instances = slices.Clone(all[at].Instances)
			}
			for n, i := range site.Instances {
				site.Instances[n].Outdated = outdated[i.Name]
			}
			out.Sites = append(out.Sites, site)
		}
	}
	return out
}

// withoutFrontPorts takes the ports of the front from the instances that still publish them. The kernel would divide the clients between both.
func withoutFrontPorts(d api.Deployment, all []haproxy.Listener) []haproxy.Listener {
	if !ingress.Used(d) {
		return all
	}
	for i := range all {
		all[i].Published = slices.DeleteFunc(all[i].Published, func(port int) bool { return port == api.HTTPPort || port == api.HTTPSPort })
	}
	return all
}
