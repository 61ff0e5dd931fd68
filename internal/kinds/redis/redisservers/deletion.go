package redisservers

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/backups"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/redis/redishost"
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
		Worthless:   !one.IsSaved() || neverRan,
		Now: func() error {
			return k.changeServers(r.Context(), func(all *List) error { return all.discard(name) })
		},
	})
}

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

// checkShut fails until the primaries of the closed servers have shut their clients out.
func checkShut(_ context.Context, _ kind.Controller, now kind.State, closed func(api.DropSubject) bool) (failures error) {
	s := stateOf(now)
	for _, one := range s.selected(closed) {
		if _, err := s.primary(one.RedisServer); err != nil {
			failures = errors.Join(failures, fmt.Errorf("ask Redis server %s: %w", one.Name, err))
		}
	}
	return errors.Join(failures, s.checkGates(closed))
}

// checkOpen fails until the selected servers take clients again. A primary that is away learns that when it returns.
func checkOpen(_ context.Context, _ kind.Controller, now kind.State, opens func(api.DropSubject) bool) error {
	return stateOf(now).checkGates(opens)
}

// checkGates fails until the primaries on live nodes have applied their gates.
func (s state) checkGates(selected func(api.DropSubject) bool) error {
	facts := s.Stored()
	for _, one := range s.selected(selected) {
		for _, a := range s.assigned(one.RedisServer) {
			applied := redishost.Gate(facts, one.RedisServer).IsIn(a) && s.Done(a)
			if a.Instance.Number == max(1, one.Primary) && s.Live(a.Node) && !applied {
				return fmt.Errorf("the primary of Redis server %s on %s has not changed the access of clients yet", one.Name, a.Node)
			}
		}
	}
	return nil
}

// selected returns the servers with data that a drop is about.
func (s state) selected(has func(api.DropSubject) bool) []server {
	return lists.Filter(s.servers.All, func(one server) bool { return one.IsSaved() && has(api.DropRedis.Named(one.Name)) })
}

func isEmpty(ctx context.Context, _ kind.Controller, now kind.State, d api.Drop) (bool, error) {
	s := stateOf(now)
	one, err := s.servers.find(d.Name)
	if err != nil {
		return false, err
	}
	info, err := s.info(ctx, one.RedisServer, busyAttempts)
	return err == nil && serves(info) && !info.HasKeys(), err
}

// deleteSaved marks the server of a drop as deleted. The leader then deletes its data.
func deleteSaved(ctx context.Context, l kind.Leader, d api.Drop) error {
	s, err := look(ctx, l.Controller)
	if err != nil {
		return err
	}
	if err := s.checkUnused(d.Name); err != nil { // since the request
		return err
	}

	return Key.Update(ctx, l.Store, func(all *List) error {
		if at := all.index(d.Name); at < 0 || !all.All[at].Created.Equal(d.Created) {
			return nil
		}
		return all.discard(d.Name)
	})
}
