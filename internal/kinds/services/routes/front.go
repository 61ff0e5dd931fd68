package routes

import (
	"slices"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/web/externalbalancer"
	"devctl/internal/kinds/web/ingress"
	"devctl/internal/kinds/web/login"
	"devctl/internal/kinds/web/maintenancemode"
	"devctl/internal/proxy/haproxy"
)

// frontOf returns the sites of the deployment, each with the instances of its service's listener. outdated has names of instances.
func frontOf(d api.Target, all []haproxy.Listener, outdated map[string]bool) haproxy.Front {
	out := haproxy.Front{External: externalbalancer.ForProxies(d.Deployment)}
	if !ingress.Used(d.Deployment) {
		return out
	}

	out.Certificates = ingress.Certificates(d.Deployment)
	out.Challenges = ingress.Challenges(d.Deployment)
	out.Trusted = d.Endpoint.TrustedProxies
	out.Maintenance = maintenancemode.Of(d)
	out.Admission = login.Admission(d.Deployment)

	console := d.ConsoleHost()
	if console != "" { // the gate leads its requests to the controllers
		out.Sites = []haproxy.Site{{Site: api.Site{Host: console, Port: api.ConsolePort}, Service: login.ConsoleService}}
	}

	compress := ingress.Compresses(d.Deployment)
	for _, s := range d.Services {
		for _, wanted := range s.Sites {
			if wanted.Host == console { // a failed deployment has returned to services from before the console
				continue
			}

			wanted.Port = s.PortOf(wanted)
			site := haproxy.Site{Site: wanted, Service: s.Name, StopGrace: s.StopGrace, Front: s.Front}
			site.Compress = compress
			site.HTTP2 = slices.ContainsFunc(s.Ports, func(p api.ServicePort) bool { return p.Target == wanted.Port && p.HTTP2 })
			site.Replicas = s.Instances
			site.Databases = databasePorts(d, s)
			if !s.Control.Stopped { // visitors must not wait for an instance that stops for good
				site = withInstances(site, all, outdated)
			}
			out.Sites = append(out.Sites, site)
		}
	}
	return out
}

// withInstances returns a site with the instances of its service's listener, if that has one.
func withInstances(site haproxy.Site, all []haproxy.Listener, outdated map[string]bool) haproxy.Site {
	listener, found := lists.Find(all, func(l haproxy.Listener) bool { return l.Service == site.Service && l.Port == site.Port })
	if !found {
		return site
	}

	site.Instances = slices.Clone(listener.Instances)
	for n, i := range site.Instances {
		site.Instances[n].Outdated = outdated[i.Name]
	}

	// In the next release, a retiring instance would be a third version, and send its pages again.
	if slices.ContainsFunc(site.Instances, func(i haproxy.Instance) bool { return i.Outdated && !i.Retiring }) {
		site.Instances = slices.DeleteFunc(site.Instances, func(i haproxy.Instance) bool { return i.Retiring })
	}
	return site
}

// withoutFrontPorts takes the ports of the front from the instances that still publish them. The kernel would divide the clients between both.
func withoutFrontPorts(d api.Target, all []haproxy.Listener) []haproxy.Listener {
	if !ingress.Used(d.Deployment) {
		return all
	}
	for i := range all {
		all[i].Published = slices.DeleteFunc(all[i].Published, func(port int) bool { return port == api.HTTPPort || port == api.HTTPSPort })
	}
	return all
}
