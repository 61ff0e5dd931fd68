// Package rediscluster places the members of the Redis Cluster on the data nodes, and looks after them there. Its keeper
// forms the cluster, and changes the number of its shards.
package rediscluster

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/redis"
	"devctl/internal/redis/cluster"
)

// Kind is the Redis Cluster.
var Kind = kind.Kind{
	Units:  place,
	Keeper: func(kind.Controller) kind.Keeper { return Keeper(new(cluster.Keeper).Reconcile) },
	Spec: kind.Spec{
		Images: func(api.Deployment) []kind.Image { return []kind.Image{{Name: "redis", Role: api.RoleData}} },
		Ports:  ports,
	},
	Admission: kind.Admission{Obstacles: obstacles},
	Replicas: kind.Replicas{
		Part:     func(a api.Assignment) int { return a.Shard },
		Saved:    func(n api.NodeRecord, a api.Assignment) bool { return slices.Contains(n.Copies(), a.Shard) },
		Stranded: stranded,
	},
	Access: kind.Access{Rights: rights, Passwords: passwords, Correct: correct},
	Health: kind.Health{Status: status, Conditions: conditions, Metrics: metrics},
	Agent: kind.Agent{
		Roles: []api.Role{api.RoleData}, Run: runAgent, Probe: probe, Measure: measure, Renews: renews, Renew: renew,
	},
	Commands: commands,
}

var passwords = []kind.Password{
	{Secret: api.SecretRedisApp},
	{Secret: api.SecretRedisAdmin, Nodes: true},
	{Secret: api.SecretRedisReplication, Nodes: true},
	{Secret: api.SecretRedisCheck, Nodes: true, Balancers: true}, // HAProxy would take all primaries for dead
}

func rights(role api.Role, _ []api.Assignment) []kind.Right {
	if role != api.RoleData {
		return nil
	}
	return kind.ReadSecrets(api.SecretRedisAdmin, api.SecretRedisReplication, api.SecretRedisCheck, api.SecretRedisApp)
}

func renews(a api.Assignment, before string, after api.File) bool {
	return a.Shard > 0 && cluster.Renews(before, after.Content)
}

func ports(d api.Deployment) []kind.Port {
	if d.Redis.Shards == 0 {
		return nil
	}

	announced := api.AllRedisMemberPorts(d.Redis.Shards)
	return []kind.Port{
		kind.Open("redis", api.RoleData, api.RedisPort(1), api.RedisPort(d.Redis.Shards), api.Roles()...),
		kind.Open("redis-bus", api.RoleData, api.RedisBusPort(1), api.RedisBusPort(d.Redis.Shards), api.RoleData),
		kind.Open("redis-replicas", api.RoleData, announced.First, announced.Last, api.RoleData),
	}
}

// renew gives a running member its new files.
func renew(ctx context.Context, n kind.Node, a api.Assignment, files []api.File) error {
	password, err := n.Secret(ctx, api.SecretRedisAdmin)
	if err != nil {
		return err
	}
	at := kind.HostPort(n.Address, api.RedisPort(a.Shard))
	err = cluster.Renew(ctx, at, redis.Credentials{User: api.RedisUserAdmin, Password: password}, files)
	if _, refused := errors.AsType[redis.ReplyError](err); refused {
		return fmt.Errorf("%w: %w", kind.ErrRefused, err)
	}
	return err
}
