package redisservers

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"

	"devctl/api"
	"devctl/internal/redis"
)

// askedAtOnce limits how many servers one request asks at the same time.
const askedAtOnce = 32

// needing returns the servers with replicas that cannot do without a node now. Their Problem says why.
func (s state) needing(ctx context.Context, node string) []api.RedisServerStatus {
	out := make([]api.RedisServerStatus, len(s.servers.All))
	var all errgroup.Group
	all.SetLimit(askedAtOnce)
	for i, one := range s.servers.All {
		if one.Deleted || one.Copies() == 1 {
			continue
		}
		all.Go(func() error {
			out[i] = s.serverStatus(one.RedisServer)
			out[i].Problem = s.whyNeeded(ctx, one.RedisServer, node)
			return nil
		})
	}
	_ = all.Wait() // none fails
	return slices.DeleteFunc(out, func(st api.RedisServerStatus) bool { return st.Problem == "" })
}

// whyNeeded describes a copy on another node that does not run or is not in sync, or returns "". It asks the copies themselves,
// because a replica's unit stays active while it copies a new primary.
//
// A node whose own copy does not run is not needed. Replacing it may be the repair.
func (s state) whyNeeded(ctx context.Context, one api.RedisServer, node string) string {
	runs := func(a api.Assignment) bool { return s.Live(a.Node) && s.Units[a.Node][a.Unit].Ready() }
	var others []api.Assignment
	service, serves := one.Service(), false
	for _, a := range s.Assignments {
		switch {
		case a.Service != service || a.Once():
		case a.Node == node:
			serves = serves || runs(a)
		default:
			others = append(others, a)
		}
	}
	if !serves {
		return ""
	}
	addresses := s.copies(one)
	for _, a := range others {
		subject := "its copy on " + a.Node
		if !runs(a) {
			return subject + " does not run"
		}
		info, err := redis.Info(ctx, addresses[a.Instance.Number], redis.Manager(s.manager))
		if err != nil {
			return subject + " does not respond"
		}
		leads := info["role"] == "master" && a.Instance.Number == max(1, one.Primary)
		if !leads && info["master_link_status"] != "up" {
			return subject + " is not in sync"
		}
	}
	return ""
}
