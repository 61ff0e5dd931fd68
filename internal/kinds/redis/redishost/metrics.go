package redishost

import (
	"context"
	"slices"

	"devctl/api"
	"devctl/internal/base/metric"
	"devctl/internal/kinds/kind"
	"devctl/internal/redis"
	"devctl/internal/redis/sentinel"
)

// metrics counts the units that are ready. That of a replica becomes ready when it has all data.
func metrics(s kind.State, _ api.Status, to metric.Subject) {
	ready := map[string][]int{} // numbers of copies, by service
	for _, a := range s.Assignments {
		if api.IsRedisServer(a.Service) && a.Instance != nil && !a.Once() && s.Units[a.Node][a.Unit].Ready() {
			ready[a.Service] = append(ready[a.Service], a.Instance.Number)
		}
	}
	for _, server := range s.Stored().Servers {
		if server.Deleted {
			continue
		}
		copies := ready[server.Service()]
		of := kind.Of(to, "redis", server.Name)
		up := slices.Contains(copies, max(1, server.Primary))
		kind.AddPrimary(of, up)
		kind.AddReplicas(of, len(copies)-kind.Bit(up), server.Replicas)
	}
}

func measure(ctx context.Context, _ kind.Node, a api.Assignment, to metric.Subject) error {
	if !api.IsRedisServer(a.Service) {
		return nil
	}
	self, err := sentinel.CopyOf(a.Unit)
	if err != nil {
		return err
	}
	return redis.Measure(ctx, self.Address, sentinel.Manager(self.Password), to.With("server", api.ServerOf(a.Service)))
}
