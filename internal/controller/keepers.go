package controller

import (
	"context"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/controller/status"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds"
	"devctl/internal/kinds/kind"
)

// forKeepers returns what keepers can use of the controller.
func (c *controller) forKeepers() kind.Controller {
	return kind.Controller{
		Log: c.Log, Store: c.Keys(), Secret: c.Secret, CreateSecret: c.CreateSecret, Backups: c.places.ForBackups,
		Record: c.Record, Unavailable: c.Unavailable, Archives: kinds.Archives, Nodes: c.agents.Transport,
		Users: c.users.Users, Needs: kinds.Needs,
		Status: func(ctx context.Context) (api.Status, error) {
			_, st, err := status.Latest(ctx, c.Store)
			return st, err
		},
		List: func(ctx context.Context, prefix string) (map[string][]byte, error) {
			found, err := discovery.List(ctx, c.Etcd, prefix)
			return found.Values, err
		},
		Look: func(ctx context.Context) (kind.State, error) {
			s, err := c.Look(ctx)
			return s.ForKeepers(s.Now(c.Self.Name, time.Now())), err
		},
	}
}

// forKeepers returns what keepers can use of the leader.
func (l *leader) forKeepers() kind.Leader {
	c := l.con.forKeepers()
	c.Store = l.Keys()
	return kind.Leader{
		Controller: c, Authority: l.con.authority, Now: l.Now, Confirm: l.Confirm, Publish: l.Publish,
		Hurry: func() { l.hurried = time.Now() },
		PlaceVolume: func(ctx context.Context, name, location string) error {
			return l.Write(ctx, clientv3.OpPut(discovery.VolumeKey(name), location))
		},
		Forget: func(ctx context.Context, prefix string) error {
			return l.Write(ctx, clientv3.OpDelete(prefix, clientv3.WithPrefix()))
		},
		ForgetVolume: func(ctx context.Context, name string) error {
			return l.Write(ctx, clientv3.OpDelete(discovery.VolumeKey(name)))
		},
	}
}
