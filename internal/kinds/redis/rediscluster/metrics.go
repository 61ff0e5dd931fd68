package rediscluster

import (
	"context"
	"strconv"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/base/metric"
	"devctl/internal/kinds/kind"
	"devctl/internal/redis"
)

func metrics(s kind.State, st api.Status, to metric.Subject) {
	for i, shard := range st.Redis.Shards {
		if shard.Slots == "" && st.Redis.State != "fail" { // it comes or goes, and has no data
			continue
		}
		inSync := lists.Count(shard.Replicas, func(r api.ShardMember) bool { return r.InSync })
		of := kind.Of(to, "redis-cluster", strconv.Itoa(i+1))
		kind.AddPrimary(of, shard.Primary.InSync)
		kind.AddReplicas(of, inSync, s.Deployment.Redis.Replicas)
	}
}

func measure(ctx context.Context, n kind.Node, a api.Assignment, to metric.Subject) error {
	if a.Shard == 0 {
		return nil
	}
	password, err := keptPassword()
	if err != nil {
		return err
	}
	at := kind.HostPort(n.Address, api.RedisPort(a.Shard))
	return redis.Measure(ctx, at, redis.Credentials{User: api.RedisUserAdmin, Password: password}, to.With("shard", strconv.Itoa(a.Shard)))
}
