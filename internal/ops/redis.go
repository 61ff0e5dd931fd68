package ops

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/kinds/redis/redisservers"
	"devctl/internal/redis"
	"devctl/stacks"
)

// ServerUser is the user of every Redis server, so that clients can log in with the password alone.
const ServerUser = "default"

// arrangeServers returns the servers of a deployment, with those that its services would create.
func arrangeServers(d api.Deployment) []api.RedisServer { return redisservers.Arrange(d) }

// ServerChange is Servers.CreateRedis or Servers.UpdateRedis.
type ServerChange func(Servers, context.Context, api.RedisServerRequest) (api.RedisServerStatus, error)

// ApplyServer creates or updates a Redis server. It waits until the server and its replicas run as requested, and the server answers
// at its address. action says what is done with it.
func (s Stack) ApplyServer(ctx context.Context, action string, change ServerChange, req api.RedisServerRequest, out *stacks.Outputs, timeout time.Duration) (api.RedisServerStatus, error) {
	wanted, err := change(s.API, ctx, req)
	if err != nil {
		return wanted, err
	}
	s.Show.Start(action + " Redis server " + wanted.Name)
	limited, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	address, login := net.JoinHostPort(out.Endpoint.Address, strconv.Itoa(wanted.Port)), redis.Credentials{User: ServerUser, Password: wanted.Password}
	for now := wanted; ; {
		if found, err := s.API.RedisServers(limited, wanted.Name); err == nil {
			now = found[0]
		}
		if now.State == api.ServerRunning && (now.Problem == "" || len(now.Awaits) > 0) { // its replicas run too
			_, err := redis.Ask(limited, address, login, out.ClientTLS(now.TLS), "PING")
			if err == nil {
				s.Show.Done("Redis server " + wanted.Name + " is ready")
				s.warnOfCopies(now.Name, now.Awaits, lacksCopies)
				return now, nil
			}
			now.Problem = err.Error()
		}
		waiting := "its first answer"
		if now.Problem != "" {
			waiting += " (" + now.Problem + ")"
		}
		s.Show.Wait(waiting)
		if !s.Pause(limited, pollEvery) {
			err := fmt.Errorf("wait for Redis server %s: it does not answer yet: %s", wanted.Name, cmp.Or(now.Problem, "it starts"))
			if ctx.Err() != nil {
				err = errors.Join(ctx.Err(), err)
			}
			if now.State == api.ServerRunning && len(out.Disks) > 0 {
				return now, WithNext(err, "it runs, but only addresses in devctl:endpoint.clientCidrs reach it, or those in portCidrs.redisServers if it is set: %s prints its URL", "redis show "+wanted.Name+" --show-secrets")
			}
			return now, WithNext(err, "it starts as soon as it can: %s", "redis show "+wanted.Name)
		}
	}
}

// DeleteServer deletes a Redis server. It waits until the data is gone from the nodes that respond.
func (s Stack) DeleteServer(ctx context.Context, server api.RedisServer, timeout time.Duration) error {
	if err := s.API.DeleteRedis(ctx, server.Name); err != nil {
		return err
	}
	s.Show.Start("Deleting Redis server " + server.Name)
	limited, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for {
		all, err := s.API.RedisServers(limited, "")
		var left api.RedisServerStatus
		for _, other := range all {
			if other.Name == server.Name && other.Created.Equal(server.Created) {
				left = other
			}
		}
		if err == nil && (left.Name == "" || len(left.Awaits) > 0) {
			s.Show.Done("Deleted Redis server " + server.Name)
			s.warnOfCopies(server.Name, left.Awaits, keepsData)
			return nil
		}
		s.Show.Wait("its nodes to delete the data")
		if !s.Pause(limited, pollEvery) {
			err := errors.Join(ctx.Err(), fmt.Errorf("wait for Redis server %s: its data is not deleted yet", server.Name))
			return WithNext(err, "the deletion continues, and %s shows nodes that do not respond", "status")
		}
	}
}

// serversNeeding describes the Redis servers whose copies on other nodes cannot take over from this node yet.
func (s Stack) serversNeeding(ctx context.Context, node api.Identity) (problems []string, err error) {
	if node.Role == api.RoleMain {
		return nil, nil
	}
	servers, err := s.API.ServersNeeding(ctx, node.Name)
	for _, server := range servers {
		problems = append(problems, fmt.Sprintf("Redis server %s needs %s: %s", server.Name, node.Name, server.Problem))
	}
	return problems, err
}

// Drain moves Redis data away from the data nodes that are about to be deleted. The controllers get the current deployment
// without these nodes, and no other change of the spec.
func (s Stack) Drain(ctx context.Context, losses []Loss) error {
	nodes := deleted(losses, api.RoleData)
	if len(nodes) == 0 || networkGoes(losses) { // then there is nowhere to move the data
		return nil
	}
	what := strings.Join(nodes, ", ")
	fail := func(err error) error {
		return WithNext(fmt.Errorf("move the Redis data of %s to other nodes, no machine was changed: %w", what, err), "%s shows what is missing", "status")
	}
	if err := s.awaitFolders(ctx, nodes); err != nil {
		return err
	}
	revision, err := s.deployWithout(ctx, nodes...)
	if err != nil {
		return fail(err)
	}
	if revision == "" {
		return nil
	}
	s.Show.Start("Moving the Redis data of " + what + " to other nodes")
	_, err = s.wait(ctx, wait{who: what, until: "it has moved", timeout: healTimeout, fits: func(st api.Status) bool {
		return st.Deployed == revision && st.Settled && st.Healthy
	}})
	if err != nil {
		return fail(err)
	}
	s.Show.Done("Moved the Redis data of " + what + " to other nodes")
	return nil
}

// removeShards empties and removes surplus shards, before the update closes their ports or deletes their machines.
func (u Update) removeShards(ctx context.Context, d Deploy) error {
	want := d.Spec.Redis
	if u.ran == nil || want.Shards == 0 || api.AssignedShards(u.ran.Assignments) <= want.Shards || networkGoes(u.losses) {
		return nil
	}
	if err := u.checkState(ctx); err != nil {
		return err
	}
	return u.up.Last.With(ctx, func(s Stack, _ *stacks.Outputs) error {
		d.Stack, d.whole = s, true
		now, err := d.running(ctx, s.API.Assignments)
		if err != nil || now.Deployment == nil {
			return err
		}
		fewer := *now.Deployment
		fewer.Redis.Shards, fewer.Redis.MaxMemory = want.Shards, int64(want.MaxMemory)
		fewer.Balancer.Shards = min(fewer.Balancer.Shards, want.Shards)
		s.Show.Start(fmt.Sprintf("Changing Redis from %d to %d shards", api.AssignedShards(u.ran.Assignments), want.Shards))
		if _, _, err := d.Send(ctx, api.DeployRequest{Deployment: fewer, Base: now.Deployed}); err != nil {
			return fmt.Errorf("remove Redis shards, no machine was changed: %w", err)
		}
		return nil
	})
}

// checkShardPorts refuses new shards on a cloud without an update, because its firewall would block them.
func checkShardPorts(want api.Deployment, now api.Assigned) error {
	if want.Endpoint.Platform.Cloud() && want.Redis.Shards > max(now.Deployment.Redis.Shards, api.AssignedShards(now.Assignments)) {
		return WithNext(fmt.Errorf("deploy on stack %q, nothing was changed: new Redis shards need ports in the firewall", want.Stack), "%s opens them", "up")
	}
	return nil
}

// slotsMove reports whether the number of shards is changing.
func slotsMove(st api.Status) bool { return st.Redis.Resharding != nil }

// slotsMoved reports whether a change of the number of shards has got ahead between two statuses.
func slotsMoved(before, after api.Status) bool {
	was, is := before.Redis.Resharding, after.Redis.Resharding
	return was != nil && (is == nil && after.Redis.State == "ok" || is != nil && is.SlotsLeft < was.SlotsLeft)
}

// checkCopies refuses a rotation that would lose the data of the Redis Cluster.
func checkCopies(spec *stacks.Spec) error {
	if spec.Redis.Shards > 0 && spec.Redis.Replicas == 0 {
		return WithNext(fmt.Errorf("replace the CA of stack %q: this replaces all machines, and Redis has no replicas to keep its data", spec.Stack),
			"set devctl:redis.replicas above 0, then run %s again", "ca rotate")
	}
	return nil
}
