package redisservers

import (
	"context"
	"fmt"
	"slices"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/redishost"
)

const passwordKeys = api.SecretsPrefix + redishost.SecretPrefix

// keepNamed creates the servers that services name, and lets these services start when they can connect.
func keepNamed(ctx context.Context, l kind.Leader, s *state) error {
	d := s.Target()
	ofServices := func(one server) bool { return one.Linked || one.Environment != "" }
	if !slices.ContainsFunc(d.Services, namesServer) && !slices.ContainsFunc(s.servers.All, ofServices) {
		return nil
	}
	if err := storePasswords(ctx, l, d, s.servers); err != nil {
		return fmt.Errorf("store the passwords of the services' Redis servers: %w", err)
	}
	ready := map[string]bool{} // by the hash of the password
	for _, one := range s.servers.All {
		if !one.Linked && userOf(d, one.Name) != "" && s.takesClients(one.RedisServer) {
			ready[one.Hash] = true
		}
	}
	if len(ready) == 0 && slices.Equal(d.Servers, Arrange(d)) {
		return nil
	}
	hash, err := manager(ctx, l.Controller, *s)
	if err != nil {
		return fmt.Errorf("create the services' Redis servers: %w", err)
	}
	var stored List
	err = Key.Update(ctx, l.Store, func(all *List) error {
		all.arrange(d, func(req api.RedisServerRequest) server {
			one := newServer(req, s.Time)
			one.apply(req)
			one.Manager = hash
			return one
		})
		for i, one := range all.All {
			all.All[i].Linked = one.Linked || ready[one.Hash]
		}
		stored = *all
		return nil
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
		_, live := s.Node(a.Node)
		return a.Service == api.ServiceProxy && live && !s.Done(a) && !s.Units[a.Node][a.Unit].Failed()
	}
	return !slices.ContainsFunc(s.Assignments, late)
}

// storePasswords gives each password that services may use its own key, and deletes those of deleted servers.
func storePasswords(ctx context.Context, l kind.Leader, d api.Deployment, all List) error {
	unused, err := l.List(ctx, passwordKeys)
	if err != nil {
		return err
	}
	for _, one := range all.All {
		if one.Deleted || !one.Linked && userOf(d, one.Name) == "" {
			continue
		}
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
