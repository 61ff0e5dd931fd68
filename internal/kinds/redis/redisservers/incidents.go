package redisservers

import (
	"context"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/redis"
	"devctl/internal/redis/sentinel"
)

// recordSlowCommands stores the last command that has blocked each server.
func recordSlowCommands(ctx context.Context, l kind.Leader, s state) error {
	slow := map[string]redis.SlowCommand{} // by the hash of the password
	for _, one := range s.servers.All {
		address, err := s.primary(one.RedisServer)
		if err != nil || !one.watched() {
			continue
		}
		command, _ := redis.LatestSlowCommand(ctx, address, sentinel.Manager(s.manager)) // the next look may succeed
		if one.Incidents.AddSlow(command) {
			slow[one.Hash] = command
		}
	}
	if len(slow) == 0 {
		return nil
	}
	return Key.Change(ctx, l.Store, func(all *List) {
		for i := range all.All {
			all.All[i].Incidents.AddSlow(slow[all.All[i].Hash])
		}
	})
}

// conditions names the servers that lack memory or connections, or have slow commands or repeated failovers.
func conditions(s kind.State) (out api.Conditions) {
	killed := s.Killed()
	for _, one := range Key.In(s.Values).All {
		if one.watched() {
			out = append(out, one.shortages(killed[one.Service()], s.Time)...)
			out = append(out, one.Incidents.Conditions(one.Name, "Redis server "+one.Name, s.Time)...)
		}
	}
	return out
}
