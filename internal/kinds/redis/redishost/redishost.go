// Package redishost runs the Redis servers on request and their Sentinels on the nodes.
package redishost

import (
	"context"
	"errors"
	"fmt"

	"devctl/api"
	"devctl/internal/base/liveness"
	"devctl/internal/kinds/kind"
	"devctl/internal/redis"
	"devctl/internal/redis/sentinel"
)

// Kind is what nodes do for the servers. Package containers orders their units among those of the services.
var Kind = kind.Kind{
	Spec:      kind.Spec{Ports: ports},
	Admission: kind.Admission{Obstacles: portObstacles},
	Access:    kind.Access{Rights: rights},
	Health:    kind.Health{Metrics: metrics},
	Agent: kind.Agent{
		Roles: api.Roles(), Run: adjustTimeouts, Probe: probe, Measure: measure, Renews: renews, Renew: renew,
	},
	Commands: commands,
}

// ports keeps the Sentinels' port free. On clouds, they do not run on workers.
func ports(d api.Deployment) []kind.Port {
	if d.Facts().ElasticWorkers {
		return nil
	}
	return []kind.Port{kind.Open("sentinel", api.RoleWorker, api.SentinelPort, api.SentinelPort).Of("Redis Sentinel")}
}

func probe(node api.Identity, a api.Assignment) liveness.Probe {
	switch {
	case a.Service == api.ServiceSentinel:
		return redis.Probe(node.Address, api.SentinelPort)
	case api.IsRedisServer(a.Service) && a.Instance != nil && !a.Once():
		return redis.Probe(node.Address, a.Instance.Ports[sentinel.ServerPort])
	}
	return nil
}

// renews reports whether two versions of a server's file only differ in its size.
func renews(a api.Assignment, before string, after api.File) bool {
	return api.IsRedisServer(a.Service) && !a.Once() && sentinel.Resizes(before, after.Content)
}

// renew gives a server its new size.
func renew(ctx context.Context, _ kind.Node, _ api.Assignment, files []api.File) error {
	if len(files) != 2 { // from an old snapshot of etcd
		return kind.ErrRefused
	}
	err := sentinel.Resize(ctx, files[0], files[1])
	if errors.As(err, new(redis.ReplyError)) {
		return fmt.Errorf("%w: %w", kind.ErrRefused, err)
	}
	return err
}
