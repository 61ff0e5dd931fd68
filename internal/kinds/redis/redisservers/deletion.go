package redisservers

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"devctl/api"
	"devctl/internal/kinds/backups"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/redis/redishost"
	"devctl/internal/redis"
	"devctl/internal/redis/sentinel"
)

// deleteServer deletes a Redis server, after a backup if it belongs into backups.
func (k *keeper) deleteServer(w http.ResponseWriter, r *http.Request, now kind.State) error {
	name := r.URL.Query().Get("name")
	s := stateOf(now)
	if err := s.checkUnused(name); err != nil {
		return err
	}
	at := s.servers.index(name)
	if at < 0 {
		return noServer(name)
	}

	one := s.servers.All[at]
	neverRan := !s.hasData(one) && len(s.assigned(one.RedisServer)) == 0
	return backups.Delete(k.Controller, w, r, now, backups.Deletion{
		DropSubject: api.DropRedis.Named(name),
		Created:     one.Created,
		Worthless:   !one.isSaved() || neverRan,
		Now: func() error {
			return k.changeServers(r.Context(), func(all *List) error { return all.discard(name) })
		},
	})
}

func (one server) isSaved() bool { return len(api.Saved([]api.RedisServer{one.RedisServer})) > 0 }

// checkUnused refuses a server that a service names. Without its data, such a server blocks each deployment, also one
// that would remove the line. So it may go, and its services get a new one.
func (s state) checkUnused(name string) error {
	if s.Deployment == nil {
		return nil
	}
	if user := userOf(s.Target(), name); user != "" && !redishost.LostAllData(s.Target(), name) {
		return kind.Refuse(http.StatusConflict, "Remove its line x-devctl.redis, and run `devctl deploy`.", "service %s uses it", user)
	}
	return nil
}

// disconnect closes the connections of clients at the primaries of closed servers.
func disconnect(ctx context.Context, _ kind.Controller, now kind.State, closed api.StackFacts) (failures error) {
	s := stateOf(now)
	for _, one := range s.servers.All {
		if !one.isSaved() || !closed.IsClosed(api.DropRedis.Named(one.Name)) {
			continue
		}
		address, err := s.primary(one.RedisServer)
		if err == nil {
			_, err = redis.Once(ctx, address, sentinel.Manager(s.manager), redis.Command{"CLIENT", "KILL", "USER", "default"})
		}
		if err != nil {
			failures = errors.Join(failures, fmt.Errorf("ask Redis server %s: %w", one.Name, err))
		}
	}
	return failures
}

func isEmpty(ctx context.Context, now kind.State, name string) (bool, error) {
	s := stateOf(now)
	one, err := s.servers.find(name)
	if err != nil {
		return false, err
	}
	info, err := s.info(ctx, one.RedisServer, busyAttempts)
	return err == nil && serves(info) && !info.HasKeys(), err
}

// deleteSaved marks the server of a drop as deleted. The leader then deletes its data.
func deleteSaved(ctx context.Context, c kind.Controller, d api.Drop) error {
	s, err := look(ctx, c)
	if err != nil {
		return err
	}
	if err := s.checkUnused(d.Name); err != nil { // since the request
		return err
	}

	return Key.Update(ctx, c.Store, func(all *List) error {
		if at := all.index(d.Name); at < 0 || !all.All[at].Created.Equal(d.Created) {
			return nil
		}
		return all.discard(d.Name)
	})
}
