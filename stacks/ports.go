package stacks

import (
	"slices"

	"devctl/api"
	"devctl/internal/base/lists"
)

// Publish records the ports of the stack's own services. If they publish the port of the page or of mr-redis, that one moves to the
// next free port.
func (s *Spec) Publish(services []api.Service) {
	s.Composed = services
	s.composed = true
	tcp, udp := api.PublishedPorts(services)
	s.Published, s.PublishedUDP = s.withAppPorts(tcp, false), s.withAppPorts(udp, true)
	s.UsesUDP = len(s.Apps) > 0 || slices.ContainsFunc(services, func(one api.Service) bool { return len(one.UDP) > 0 })
	for _, port := range []*int{&s.Page.Port, &s.MrRedis.Port} {
		if slices.Contains(s.Published, *port) {
			*port = s.freePort(*port)
		}
	}
}

// Hosts returns the hosts of the stack's own services, of its console and of devctl:appHosts, sorted. Call Publish first.
func (s *Spec) Hosts() []string {
	return lists.Union(s.HostsDeployment(s.Composed).Hosts(), s.AppHosts)
}

// HostsDeployment returns the part of a deployment that decides about hosts and their certificates.
func (s *Spec) HostsDeployment(services []api.Service) api.Deployment {
	d := api.Deployment{Services: services, Settings: s.kindSettings()}
	if s.Facts().Remote {
		d.Endpoint.Platform = api.Platform(s.Provider)
	}
	return d
}

// AddServices adds the stack's own services to its deployment. The page and mr-redis leave their ports to them, as with Publish.
func (s *Spec) AddServices(d *api.Deployment, services []api.Service) {
	with := *s
	with.Publish(services)
	d.Services, d.Page, d.MrRedis = services, with.page(), with.MrRedis.Port
}

// freePort returns the first port of the endpoint from this one on that nothing uses.
func (s *Spec) freePort(port int) int {
	used := append([]int{s.Endpoint.Port, s.Endpoint.StatsPort, s.Page.Port, s.MrRedis.Port, api.AgentPort}, s.Published...)
	within := func(first, last int) bool { return port >= first && port <= last }
	members := api.AllRedisMemberPorts(api.MaxShards)
	for range maxPort {
		if within(minPort, maxPort) && !slices.Contains(used, port) && !within(members.First, members.Last) &&
			!within(api.RedisPort(1), api.RedisPort(api.MaxShards)) && !within(api.FirstInstancePort, api.LastServerPort) {
			break
		}
		port = port%maxPort + 1
	}
	return port
}
