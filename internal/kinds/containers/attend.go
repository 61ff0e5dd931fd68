package containers

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"
	"time"

	"devctl/api"
	"devctl/internal/base/liveness"
	"devctl/internal/kinds/kind"
	"devctl/internal/proxy/haproxy"
	"devctl/internal/redis"
	"devctl/units"
)

// leadPause is the time between two checks of the slots, which a restart of HAProxy resets.
const leadPause = time.Second

// router leads the ports of the Redis servers on request to their primaries. It needs neither etcd nor the controllers.
type router struct {
	mu     sync.Mutex
	config string // of the node's proxy
	routes map[string]haproxy.Route
	groups []string // of the routes
}

// attend follows the Sentinels until ctx ends.
func (r *router) attend(ctx context.Context, n kind.Node) error {
	var primaries map[string]string
	var follower redis.Follower
	for failing := false; ctx.Err() == nil; {
		groups, err := r.lead(ctx, primaries)
		if err != nil && !failing && ctx.Err() == nil {
			n.Log.Warn("cannot update the ports of Redis servers, retrying", "error", err)
		}
		failing = err != nil
		sentinels, _ := redis.NodeSentinels() // without them, the ports stay as they are
		primaries = follower.Next(ctx, sentinels, groups, leadPause)
	}
	return context.Cause(ctx)
}

// probe returns the probe of the proxy, a Sentinel or a Redis server. The services from Compose files have their own health checks.
func probe(node api.Identity, a api.Assignment) liveness.Probe {
	switch {
	case a.Unit == units.ServicesProxyName:
		return haproxy.ServicesProbe
	case a.Service == api.ServiceSentinel:
		return redis.Probe(node.Address, api.SentinelPort)
	case api.IsRedisServer(a.Service) && a.Instance != nil && !a.Once():
		return redis.Probe(node.Address, a.Instance.Ports[redis.ServerPort])
	}
	return nil
}

// renews reports whether two versions of a file only differ in a server's size, or in a proxy's routes or Sentinels.
func renews(a api.Assignment, before string, after api.File) bool {
	if api.IsRedisServer(a.Service) && !a.Once() {
		return redis.Resizes(before, after.Content)
	}
	id := haproxy.ConfigID(after.Content)
	return a.Service == api.ServiceProxy && (before == after.Content || after.Path == redis.SentinelsPath || id != "" && id == haproxy.ConfigID(before))
}

// renew gives a server its new size, or the proxy its new routes.
func (r *router) renew(ctx context.Context, _ kind.Node, a api.Assignment, files []api.File) error {
	if a.Service == api.ServiceProxy {
		_, _ = r.lead(ctx, nil) // if it does not answer, attend does this later
		return nil
	}
	if len(files) != 2 { // from an older controller
		return kind.ErrRefused
	}
	err := redis.Resize(ctx, files[0], files[1])
	if errors.As(err, new(redis.ReplyError)) {
		return fmt.Errorf("%w: %w", kind.ErrRefused, err)
	}
	return err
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
