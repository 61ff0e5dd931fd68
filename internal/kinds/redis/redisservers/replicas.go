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

	members := s.memberAddresses()
	primaries, err := sentinel.Watch(ctx, sentinels, s.manager, s.groups(members), l.Confirm)
	errs := []error{err}

	moved := map[string]int{} // numbers of the new primaries, by the hash of the server's password
	var emitted []api.Event
	for _, one := range s.servers.All {
		primary := primaries[one.Group]
		var staying, leaving []string
		for number, address := range members[one.Service()] {
			if number > 1+one.Replicas {
				leaving = append(leaving, address)
			} else {
				staying = append(staying, address)
			}
			if address != primary || number == one.Primary {
				continue
			}

			moved[one.Hash] = number
			k.release(ctx, l, *s, one.RedisServer)
			if one.Primary > 0 {
				message := fmt.Sprintf("Redis server %s has another primary: member %d", one.Name, number)
				emitted = append(emitted, api.Event{Level: kind.Info, Message: message})
			}
		}

		switch {
		case slices.Contains(leaving, primary) && s.hasSuccessor(one.RedisServer):
			if err := l.Confirm(ctx); err != nil {
				return nil, err
			}
			err := sentinel.HandOver(ctx, sentinels, s.manager, one.Group, primary, staying, leaving)
			errs = append(errs, err)
		case len(leaving) == 0:
			err := k.handOver(ctx, l, *s, one.RedisServer, primary)
			errs = append(errs, err)
		}
	}

	if err := storePrimaries(ctx, l, s, moved); err != nil {
		return nil, fmt.Errorf("store the primaries of the Redis servers: %w", err)
	}
	return emitted, errors.Join(errs...)
}

// memberAddresses returns the addresses (host:port) of all assigned members, by service and number.
func (s state) memberAddresses() map[string]map[int]string {
	nodes := map[string]string{}
	for _, node := range s.Target().Nodes {
		nodes[node.Name] = node.Address
	}

	members := map[string]map[int]string{}
	for _, a := range s.Assignments {
		if !api.IsRedisServer(a.Service) || a.Once() {
			continue
		}
		if members[a.Service] == nil {
			members[a.Service] = map[int]string{}
		}
		members[a.Service][a.Instance.Number] = kind.HostPort(nodes[a.Node], a.Instance.Ports[sentinel.ServerPort])
	}
	return members
}

// groups returns the servers that the Sentinels must watch. members is the result of memberAddresses.
func (s state) groups(members map[string]map[int]string) (groups []sentinel.Group) {
	for _, one := range s.servers.All {
		if one.Copies() > 1 && !one.Deleted {
			groups = append(groups, sentinel.Group{
				Name:     one.Group,
				Primary:  members[one.Service()][max(1, one.Primary)],
				Replicas: one.Copies() - 1,
				New:      one.Primary == 0,
			})
		}
	}
	return groups
}

// storePrimaries stores the numbers of new primaries, and updates s. moved is by the hash of the server's password.
func storePrimaries(ctx context.Context, l kind.Leader, s *state, moved map[string]int) error {
	if len(moved) == 0 {
		return nil
	}

	return Key.Change(ctx, l.Store, func(all *List) {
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
}

// sentinels returns the addresses of the Sentinels (host:port), with "" for each one that does not run. Asking that of a
// suspect would delay each pass by a second, and with it the instances that leave that node.
func (s state) sentinels() (out []string) {
	for _, a := range s.Assignments {
		if a.Service != api.ServiceSentinel {
			continue
		}
		address := ""
		if n, live := s.Node(a.Node); live && s.Units[a.Node][a.Unit].Ready() && !slices.Contains(s.Suspects, a.Node) {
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
