package redisops

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/ops"
)

// Switchover makes the replica on a node the primary of a server, or any replica if node is "". It waits until the old
// primary follows the new one.
func Switchover(ctx context.Context, s ops.Stack, name, node string, timeout time.Duration) (api.RedisServerStatus, error) {
	found, err := s.API.RedisServers(ctx, name)
	if err != nil {
		return api.RedisServerStatus{}, err
	}
	now := found[0]
	elsewhere := lists.Without(now.ReplicaNodes, []string{now.Node})
	if len(elsewhere) == 0 {
		err := fmt.Errorf("switch the primary of %s: it has no replica on another node", name)
		return now, ops.WithNext(err, "%s adds one", "redis update "+name+" --replicas "+strconv.Itoa(now.Replicas+1))
	}
	if node == "" {
		node = cmp.Or(cmp.Or(lists.Without(elsewhere, now.Awaits)...), elsewhere[0])
	}

	s.Show.Start("Switching the primary of " + name + " to " + node)
	if err := s.API.SwitchoverRedis(ctx, api.SwitchoverRequest{Name: name, Node: node}); err != nil {
		return now, err
	}

	limited, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	old := now.Node
	for {
		lacks := pendingSwitchover(limited, s, &now, old, node)
		if lacks == "" {
			s.Show.Done("The primary of " + name + " is on " + node)
			return now, nil
		}
		s.Show.Wait(lacks)
		if !s.Pause(limited, ops.PollEvery) {
			err := errors.Join(ctx.Err(), fmt.Errorf("wait for the switchover of %s: %s", name, lacks))
			return now, ops.WithNext(err, "%s lists its members", "redis show "+name)
		}
	}
}

// pendingSwitchover updates the status of a server, and says what is left of a switchover between two nodes, or returns "".
func pendingSwitchover(ctx context.Context, s ops.Stack, now *api.RedisServerStatus, from, to string) string {
	found, err := s.API.RedisServers(ctx, now.Name)
	if err != nil {
		return err.Error()
	}
	*now = found[0]
	if now.Node != to {
		return to + " has not taken over yet"
	}
	if from == to {
		return ""
	}

	needing, err := s.API.ServersNeeding(ctx, to)
	if err != nil {
		return err.Error()
	}
	for _, server := range needing {
		if server.Name == now.Name && server.ProblemOn == from {
			return server.Problem
		}
	}
	return ""
}
