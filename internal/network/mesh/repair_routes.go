package mesh

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"devctl/api"
	"devctl/internal/base/child"
	"devctl/internal/network/hostnet"
	"devctl/internal/network/netstate"
	"devctl/units"
)

// restoreRoutes restores the routes that two comparisons in a row have missed. While a container or the proxy starts
// or ends, some are missing for a moment.
func (n *Node) restoreRoutes(ctx context.Context) (result outcome, _ error) {
	others := slices.Concat(netstate.RoutesOfLink(hostnet.Link), netstate.RoutesOfLink(bridge), n.proxyRoutes())
	missing, err := netstate.MissingRoutes(ctx, slices.Concat(others, n.ownRoutes()))
	if err != nil {
		return result, err
	}
	before := n.missed
	n.missed, result.unsure = missing, len(missing) > 0
	var commands string
	var names []string
	for _, route := range missing {
		if !slices.Contains(before, route) || n.leadsToEnded(route) {
			continue
		}
		names = append(names, route.To)
		if slices.Contains(others, route) {
			commands += route.Command()
		}
	}
	if len(names) == 0 {
		return result, nil
	}
	n.missed = nil
	if err := child.Feed(ctx, commands, "ip", "-force", "-batch", "-"); err != nil {
		return result, err
	}
	delete(n.applied, "ip")
	delete(n.applied, "bridge")
	if err := n.apply(ctx); err != nil {
		return result, err
	}
	result.restored = names
	return result, nil
}

// ownRoutes returns the routes that apply has created. After a failure it retries by itself.
func (n *Node) ownRoutes() []netstate.Route {
	if n.applied["ip"] == "" {
		return nil
	}
	routes := n.known.routes(n.Address, n.containers)
	if own := n.known.Nodes[n.Address]; own.IsValid() { // it comes with the tunnel's address
		routes = append(routes, netstate.Route{Type: "local", To: own.String(), Link: tunnel})
	}
	return routes
}

// leadsToEnded reports whether a route leads to a container whose link podman has deleted.
func (n *Node) leadsToEnded(route netstate.Route) bool {
	return slices.ContainsFunc(n.containers, func(c container) bool { return route.Via == c.Bridge.String() && !c.linked() })
}

// proxyRoute matches the commands of haproxy.ServicesUnit.
var proxyRoute = regexp.MustCompile(`ip route replace (local|unreachable) ([0-9./]+)(?: dev (lo)| (metric \d+))`)

// proxyRoutes returns the routes that the unit of the services' proxy has created.
func (n *Node) proxyRoutes() (routes []netstate.Route) {
	if _, err := os.Stat(filepath.Join(n.Root, filepath.Dir(api.ServicesProxySocket))); err != nil {
		return nil // it has not started yet
	}
	text, _ := os.ReadFile(filepath.Join(n.Root, units.Dir, units.ServicesProxyName)) // it may no longer be assigned
	for _, m := range proxyRoute.FindAllStringSubmatch(string(text), -1) {
		routes = append(routes, netstate.Route{Type: m[1], To: m[2], Link: m[3], Options: m[4]})
	}
	return routes
}
