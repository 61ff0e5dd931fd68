package redisservers

import (
	"context"
	"fmt"
	"slices"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/redis/redishost"
)

const passwordKeys = api.SecretsPrefix + redishost.SecretPrefix

// keepNamed creates the servers that services name, and lets these services start when they can connect.
func keepNamed(ctx context.Context, l kind.Leader, s *state) error {
	target := s.Target()
	ofServices := func(one server) bool {
		return one.Linked || one.Environment != "" || one.ServiceSettings != api.RedisSettings{}
	}
	if !slices.ContainsFunc(target.Services, namesServer) && !slices.ContainsFunc(s.servers.All, ofServices) {
		return nil
	}

	var used []server
	linked := map[string]bool{} // the values that change, by the hash of the password
	for _, one := range s.servers.All {
		inUse := !one.Deleted &&
			(userOf(target, one.Name) != "" || one.Linked && redishost.HasClient(one.RedisServer, s.Assignments))
		if inUse {
			used = append(used, one)
		}
		if inUse != one.Linked && (!inUse || s.takesClients(one.RedisServer)) {
			linked[one.Hash] = inUse
		}
	}

	if err := storePasswords(ctx, l, used); err != nil {
		return fmt.Errorf("store the passwords of the services' Redis servers: %w", err)
	}
	if len(linked) == 0 && slices.Equal(target.Servers, Arrange(target)) {
		return nil
	}

	hash, err := manager(ctx, l.Controller, *s)
	if err != nil {
		return fmt.Errorf("create the services' Redis servers: %w", err)
	}

	var stored List
	err = Key.Change(ctx, l.Store, func(all *List) {
		all.arrange(target, func(req api.RedisServerRequest) server {
			one := newServer(req, s.Time)
			one.apply(req)
			one.Manager = hash
			return one
		})
		for i, one := range all.All {
			if value, changes := linked[one.Hash]; changes {
				all.All[i].Linked = value
			}
		}
		stored = *all
	})
	if err != nil {
		return fmt.Errorf("store the services' Redis servers: %w", err)
	}
	s.servers = stored
	return nil
}

// takesClients reports whether a server runs with all its data, and the proxies lead to it.
func (s state) takesClients(one api.RedisServer) bool {
	if one.Restoring != "" || s.serverStatus(one).State != api.ServerRunning {
		return false
	}
	late := func(a api.Assignment) bool {
		return a.Service == api.ServiceProxy && s.Live(a.Node) && !s.Done(a) && !s.Units[a.Node][a.Unit].Failed()
	}
	return !slices.ContainsFunc(s.Assignments, late)
}

// storePasswords gives each password that services use its own key, and deletes the others.
func storePasswords(ctx context.Context, l kind.Leader, used []server) error {
	unused, err := l.List(ctx, passwordKeys)
	if err != nil {
		return err
	}
	for _, one := range used {
		id := redishost.SecretID(one.RedisServer)
		if unused[id] != nil {
			delete(unused, id)
		} else if err := l.Store.Put(ctx, passwordKeys+id, []byte(one.Password)); err != nil {
			return err
		}
	}
	for id := range unused {
		if err := l.Store.Put(ctx, passwordKeys+id, nil); err != nil {
			return err
		}
	}
	return nil
}
