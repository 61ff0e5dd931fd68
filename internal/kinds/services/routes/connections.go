package routes

import (
	"context"
	"time"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/kinds/kind"
	"devctl/internal/proxy/haproxy"
)

// crowdedTime is how long a proxy counts as crowded after it was. So one that stays near its limit is one condition.
const crowdedTime = time.Minute

// Connections reports the proxies that have nearly all the connections that they accept.
var Connections = kind.Kind{
	Health: kind.Health{Conditions: crowdedProxies},
	Agent:  kind.Agent{Roles: []api.Role{api.RoleWorker}, Run: watchCrowding},
}

// watchCrowding reports this node's crowded proxies until ctx ends.
func watchCrowding(ctx context.Context, n kind.Node) error {
	lastCrowded := map[haproxy.Proxy]time.Time{}
	for range backoff.Ticks(ctx, idlePause) {
		var crowded []string
		for _, p := range runningProxies() {
			// It does not answer during a reload, and its unit shows if it does not run.
			if open, limit, err := haproxy.Connections(ctx, p.Socket()); err == nil && kind.Crowded(open, limit) {
				lastCrowded[p.Proxy] = time.Now()
			}
			if time.Since(lastCrowded[p.Proxy]) < crowdedTime {
				crowded = append(crowded, p.Unit())
			}
		}
		n.Report(kind.Report{Fill: func(r *api.NodeRecord) { r.Crowded = crowded }})
	}
	return context.Cause(ctx)
}

func crowdedProxies(s kind.State) (out api.Conditions) {
	for _, n := range s.Nodes {
		for _, unit := range n.Crowded {
			p, isProxy := proxyOf(unit)
			if !isProxy {
				continue
			}

			clients := "services"
			if p == haproxy.DatabaseProxy {
				clients = "databases"
			}
			const text = "the proxy for %s on %s has 90%% or more of its connections in use, and further clients must wait"
			c := api.CodeProxyConnections.Of(n.Name, text, clients, n.Name)
			c.Unit = unit
			out = append(out, c.WithNext("see which service has them: devctl metrics show %s", n.Name))
		}
	}
	return out
}
