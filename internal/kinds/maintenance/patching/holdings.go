package patching

import (
	"fmt"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/services/containers"
	"devctl/internal/kinds/web/dnsrecords"
	"devctl/internal/kinds/web/externalbalancer"
)

// downtime returns what a reboot of a server interrupts, one clause each.
func downtime(state kind.State, server string) (out []string) {
	d := state.Target()
	current := state.Assignments
	if !hasStandIn(d, server) {
		return []string{"no other server can run its services"}
	}

	if len(d.Nodes) == 2 {
		out = append(out, "one server alone has no quorum")
	}
	out = append(out, strandedClients(d)...)
	if missing := externalbalancer.MissingChecks(state); missing != "" {
		out = append(out, missing)
	}

	for _, a := range current {
		if s := d.Service(a.Service); a.Node == server && s != nil && s.OfEnvironment == "" && staysPut(d, *s) && !a.Once() {
			out = append(out, fmt.Sprintf("service %s has a volume there that is not replicated", s.Name))
		}
	}

	for _, set := range containers.DataSets(d.StackFacts, current, state.Units) {
		if set.Kind != containers.Volume && set.OnlyOn(server) {
			out = append(out, set.String()+" has no replica")
		}
	}
	return slices.Compact(out)
}

// staysPut reports whether a service's data ties it to its node.
func staysPut(d api.Target, s api.Service) bool {
	return len(s.Volumes) > 0 || d.Writer(s) != ""
}

// strandedClients says which clients still come to a server that reboots.
func strandedClients(d api.Target) []string {
	tcp, udp := api.PublishedPorts(d.Services)
	balanced := externalbalancer.Used(d.Deployment)
	switch {
	case !d.Endpoint.Everywhere(), dnsrecords.Used(d.Deployment):
	case balanced && len(udp) > 0:
		return []string{"the load balancer does not lead the clients of UDP ports away"}
	case !balanced && len(d.Hosts())+len(tcp)+len(udp) > 0:
		return []string{"DNS records still lead visitors to it without " + externalbalancer.Setting + " or " + dnsrecords.Setting}
	}
	return nil
}

// hasStandIn reports whether another server responds and takes instances.
func hasStandIn(d api.Target, server string) bool {
	return slices.ContainsFunc(d.Nodes, func(n api.Identity) bool {
		return n.Name != server && !slices.Contains(d.Drained, n.Name) && !slices.Contains(d.Silent, n.Name)
	})
}

// primaries returns the databases whose primary should leave a server.
func primaries(d api.Target, current []api.Assignment, server string) (out []string) {
	for _, set := range containers.DataSets(d.StackFacts, current, nil) {
		if set.MustLeave(server) {
			out = append(out, set.String())
		}
	}
	return out
}

// pendingHandovers says what a resting server has yet to hand over. During a shutdown, there is no time for tasks or DNS.
func pendingHandovers(s kind.State, server api.NodeRecord) []string {
	d := s.Target()
	out := lists.Map(s.Unmoved(server), func(name string) string { return "service " + name + " has not moved" })
	for _, name := range primaries(d, s.Assignments, server.Name) {
		out = append(out, "the primary of "+name+" has not moved")
	}
	if server.System.Stopping {
		return out
	}
	for _, a := range s.Assignments {
		if a.Node == server.Name && a.Once() && a.Instance.Run > 0 {
			out = append(out, "task "+a.Service+" still runs")
		}
	}
	if hasStandIn(d, server.Name) && server.HoldsEndpoint && !d.Endpoint.Everywhere() {
		out = append(out, "the address "+d.Endpoint.ForClients()+" has not moved")
	}
	if hasStandIn(d, server.Name) && dnsrecords.Cached(s, server.Name) {
		out = append(out, "visitors may still have its DNS record")
	}
	return slices.Compact(out)
}

// stuckServices describes the broken services with a working instance on a server. That one only moves while all
// others are ready.
func stuckServices(s kind.State, st api.Status, broken []string, server string) (out []string) {
	for _, service := range st.Services {
		works := func(a api.Assignment) bool {
			return a.Service == service.Name && a.Node == server && a.Instance != nil && !a.Once() && s.Done(a)
		}
		partial := service.Ready > 0 && service.Ready < service.Instances
		if partial && slices.Contains(broken, service.Name) && slices.ContainsFunc(s.Assignments, works) {
			out = append(out, "service "+service.Name+" is partly broken, and has a working instance there")
		}
	}
	return out
}

// unreadyUnits names the proxies and other parts of devctl that do not work on a server. It gets no visitors until they do.
func unreadyUnits(s kind.State, server string) (out []string) {
	for _, a := range s.Assignments {
		if a.Node == server && a.Instance == nil && !a.Auxiliary && !s.Done(a) {
			out = append(out, strings.TrimSuffix(a.Unit, ".service")+" is not ready")
		}
	}
	return out
}
