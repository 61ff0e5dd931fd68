package routes

import (
	"context"
	"errors"
	"sync"
	"time"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/base/liveness"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/web/balancer"
	"devctl/internal/proxy/haproxy"
	"devctl/internal/redis/sentinel"
)

// Kind is what nodes do for the proxies. Package containers orders their units among those of the services.
var Kind = kind.Kind{
	Spec:   kind.Spec{Ports: endpointPorts},
	Health: kind.Health{Status: status},
	Agent: kind.Agent{
		Roles:   []api.Role{api.RoleWorker},
		Run:     runAgent,
		Probe:   probe,
		Measure: measure,
		Renews:  renews,
		Renew:   renew,
	},
	Commands: []kind.Command{
		relayCommand,
		loadedCommand("loaded", "services", haproxy.ServicesProxy),
		loadedCommand("databases-loaded", "databases", haproxy.DatabaseProxy),
	},
}

var nodeRouter router

// runAgent keeps the node's proxies in step with their files and the Sentinels, until ctx ends.
func runAgent(ctx context.Context, n kind.Node) error {
	var following sync.WaitGroup
	defer following.Wait()
	following.Go(func() { followInstances(ctx, n) })
	return nodeRouter.run(ctx, n)
}

// endpointPorts lets the proxies reach the load balancers. See toEndpoint.
func endpointPorts(d api.Deployment) []kind.Port {
	return balancer.RedisPorts(d, "endpoint", kind.Hosts(d)...)
}

// leadPause is the time between two checks of the slots, which a restart of HAProxy resets.
const leadPause = time.Second

// router leads the ports of the Redis servers on request to their primaries. It needs neither etcd nor the controllers.
type router struct {
	mu sync.Mutex
}

// run follows the Sentinels until ctx ends.
func (r *router) run(ctx context.Context, n kind.Node) error {
	var primaries map[string]string
	var follower sentinel.Follower
	for ctx.Err() == nil {
		groups, err := r.lead(ctx, primaries)
		if err != nil && ctx.Err() == nil {
			n.Log.Warn("cannot update the ports of Redis servers, retrying", "error", err)
		}

		sentinels, _ := sentinel.NodeSentinels() // without them, the ports stay as they are
		primaries = follower.Next(ctx, sentinels, groups, leadPause)
	}
	return context.Cause(ctx)
}

func probe(_ api.Identity, a api.Assignment) liveness.Probe {
	if p, found := proxyOf(a.Unit); found {
		return p.Probe()
	}
	return nil
}

// lead gives each proxy the slots in its routes, and returns their groups.
func (r *router) lead(ctx context.Context, primaries map[string]string) (groups []string, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()

	for _, p := range runningProxies() {
		if p.Slots == nil {
			continue
		}
		for _, route := range p.Slots {
			if route.Group != "" {
				groups = append(groups, route.Group)
			}
		}
		err = errors.Join(err, haproxy.Lead(ctx, p.Socket(), p.Slots, primaries, p.former()...))
	}
	return lists.Union(groups), err
}
