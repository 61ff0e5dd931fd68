package redisservers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/redis/sentinel"
)

// keepReplicas lets the Sentinels watch the Redis servers with replicas, and stores which copies they name as primaries. A failover
// does not need it.
func (k *keeper) keepReplicas(ctx context.Context, l kind.Leader, s *state) ([]api.Event, error) {
	sentinels := s.sentinels()
	if cmp.Or(sentinels...) == "" {
		return nil, nil
	}
	addresses := map[string]string{}
	for _, n := range s.Target().Nodes {
		addresses[n.Name] = n.Address
	}
	copies := map[string]map[int]string{} // addresses by service and number
	for _, a := range s.Assignments {
		if api.IsRedisServer(a.Service) && !a.Once() {
			if copies[a.Service] == nil {
				copies[a.Service] = map[int]string{}
			}
			copies[a.Service][a.Instance.Number] = kind.HostPort(addresses[a.Node], a.Instance.Ports[sentinel.ServerPort])
		}
	}
	var groups []sentinel.Group
	for _, one := range s.servers.All {
		if one.Copies() > 1 && !one.Deleted {
			groups = append(groups, sentinel.Group{
				Name: one.Group, Primary: copies[one.Service()][max(1, one.Primary)], Replicas: one.Copies() - 1, New: one.Primary == 0,
			})
		}
	}
	primaries, err := sentinel.Watch(ctx, sentinels, s.manager, groups, l.Confirm)
	errs := []error{err}
	moved := map[string]int{} // numbers of the new primaries, by the hash of the server's password
	var news []api.Event
	for _, one := range s.servers.All {
		var staying, leaving []string
		for number, address := range copies[one.Service()] {
			if number > 1+one.Replicas {
				leaving = append(leaving, address)
			} else {
				staying = append(staying, address)
			}
			if address != primaries[one.Group] || number == one.Primary {
				continue
			}
			moved[one.Hash] = number
			k.release(ctx, l, *s, one.RedisServer)
			if one.Primary > 0 {
				news = append(news, api.Event{Level: kind.Info, Message: fmt.Sprintf("Redis server %s has another primary: member %d", one.Name, number)})
			}
		}
		if primary := primaries[one.Group]; slices.Contains(leaving, primary) && s.hasSuccessor(one.RedisServer) {
			if err := l.Confirm(ctx); err != nil {
				return nil, err
			}
			errs = append(errs, sentinel.HandOver(ctx, sentinels, s.manager, one.Group, primary, staying, leaving))
		} else if len(leaving) == 0 {
			errs = append(errs, k.handOver(ctx, l, *s, one.RedisServer, primary))
		}
	}
	if len(moved) == 0 {
		return news, errors.Join(errs...)
	}
	err = Key.Change(ctx, l.Store, func(all *List) {
		for i := range all.All {
			one := &all.All[i]
			primary, found := moved[one.Hash]
			if !found {
				continue
			}
			if one.Primary > 0 {
				one.Incidents.AddFailover(s.Time)
			}
			one.Primary = primary
		}
		s.servers = *all
	})
	if err != nil {
		return nil, fmt.Errorf("store the primaries of the Redis servers: %w", err)
	}
	return news, errors.Join(errs...)
}

// sentinels returns the addresses of the Sentinels (host:port), with "" for each one that does not run.
func (s state) sentinels() (out []string) {
	for _, a := range s.Assignments {
		if a.Service != api.ServiceSentinel {
			continue
		}
		address := ""
		if n, live := s.Node(a.Node); live && s.Units[a.Node][a.Unit].Ready() {
			address = kind.HostPort(n.Address, api.SentinelPort)
		}
		out = append(out, address)
	}
	return out
}

// hasSuccessor reports whether a copy that stays could take over now. Without one, a handover would only pause the clients, and keep
// the copies that leave from replacing a failed primary.
func (s state) hasSuccessor(one api.RedisServer) bool {
	return slices.ContainsFunc(s.assigned(one), func(a api.Assignment) bool {
		return a.Instance.Number <= 1+one.Replicas && s.Live(a.Node) && s.Units[a.Node][a.Unit].Ready()
	})
}
