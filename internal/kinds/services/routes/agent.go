package routes

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"sync"
	"time"

	"devctl/api"
	"devctl/internal/base/liveness"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/web/balancer"
	"devctl/internal/proxy/haproxy"
	"devctl/internal/redis/sentinel"
	"devctl/units"
)

// Kind is what nodes do for the proxy. Package containers orders its units among those of the services.
var Kind = kind.Kind{
	Spec:   kind.Spec{Ports: endpointPorts},
	Health: kind.Health{Status: status},
	Agent: kind.Agent{
		Roles:   []api.Role{api.RoleWorker},
		Run:     nodeRouter.runAgent,
		Probe:   probe,
		Measure: measure,
		Renews:  renews,
		Renew:   nodeRouter.renew,
	},
	Commands: []kind.Command{relayCommand},
}

var nodeRouter router

// endpointPorts lets the proxies reach the load balancers. See toEndpoint.
func endpointPorts(d api.Deployment) []kind.Port {
	return balancer.RedisPorts(d, "endpoint", kind.Hosts(d)...)
}

// leadPause is the time between two checks of the slots, which a restart of HAProxy resets.
const leadPause = time.Second

// router leads the ports of the Redis servers on request to their primaries. It needs neither etcd nor the controllers.
type router struct {
	mu     sync.Mutex
	config string // of the node's proxy
	routes map[string]haproxy.Route
	groups []string // of the routes
}

// runAgent follows the Sentinels until ctx ends.
func (r *router) runAgent(ctx context.Context, n kind.Node) error {
	var primaries map[string]string
	var follower sentinel.Follower
	for failing := false; ctx.Err() == nil; {
		groups, err := r.lead(ctx, primaries)
		if err != nil && !failing && ctx.Err() == nil {
			n.Log.Warn("cannot update the ports of Redis servers, retrying", "error", err)
		}
		failing = err != nil
		sentinels, _ := sentinel.NodeSentinels() // without them, the ports stay as they are
		primaries = follower.Next(ctx, sentinels, groups, leadPause)
	}
	return context.Cause(ctx)
}

func probe(_ api.Identity, a api.Assignment) liveness.Probe {
	if a.Unit == units.ServicesProxyName {
		return haproxy.ServicesProbe
	}
	return nil
}

// renews reports whether two versions of a proxy's file only differ in routes or Sentinels.
func renews(a api.Assignment, before string, after api.File) bool {
	id := haproxy.ConfigID(after.Content)
	return a.Service == api.ServiceProxy && (before == after.Content || after.Path == sentinel.SentinelsPath || id != "" && id == haproxy.ConfigID(before))
}

// renew gives the proxy its new routes.
func (r *router) renew(ctx context.Context, _ kind.Node, _ api.Assignment, _ []api.File) error {
	_, _ = r.lead(ctx, nil) // if it does not answer, runAgent does this later
	return nil
}

// lead gives the proxy the routes in its file, and returns their groups.
func (r *router) lead(ctx context.Context, primaries map[string]string) (groups []string, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	text, err := os.ReadFile(haproxy.ServicesConfig)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	if string(text) != r.config {
		r.config = string(text)
		r.routes, r.groups = haproxy.Routes(r.config), nil
		for _, route := range r.routes {
			if route.Group != "" {
				r.groups = append(r.groups, route.Group)
			}
		}
	}
	if len(r.routes) == 0 {
		return nil, nil
	}
	return r.groups, haproxy.Lead(ctx, api.ServicesProxySocket, r.routes, primaries)
}
