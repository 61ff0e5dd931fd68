package redisservers

import (
	"context"
	"io"
	"time"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/kinds/backups"
	"devctl/internal/kinds/kind"
)

// Source adds the servers to backups, except those from the page.
var Source = kind.BackupSource{
	Save: saveServers, Away: serversAway, Secrets: savedSecrets,
	Drops: kind.Dropper{
		Kind: api.DropRedis, Stop: checkShut, Resume: checkOpen, Empty: isEmpty, SaveOnly: saveOnly, Undo: undo, Delete: deleteSaved,
	},
	Download: func(ctx context.Context, c kind.BackupClient, d *backup.Draft) error {
		addServers(ctx, d, c.Assigned.Servers, c.After, func(name string) (io.ReadCloser, error) { return c.ServerData(ctx, name) })
		return nil
	},
}

func saveServers(ctx context.Context, c kind.Controller, d *backup.Draft) error {
	s, err := look(ctx, c)
	if err != nil {
		return err
	}
	addServers(ctx, d, s.servers.Requested(), time.After, func(name string) (io.ReadCloser, error) { return openServer(ctx, c, name) })
	return nil
}

// saveOnly also saves a server that only has a part of a backup, because clients may have added keys.
func saveOnly(ctx context.Context, c kind.Controller, d *backup.Draft, drop api.Drop) error {
	s, one, err := findServer(ctx, c, drop.Name)
	if err != nil {
		return err
	}
	open := func(string) (io.ReadCloser, error) { return s.copyData(ctx, one) }
	addServers(ctx, d, []api.RedisServer{one.RedisServer}, time.After, open)
	return nil
}

// addServers copies each server. It waits for the failover of one that has replicas.
func addServers(ctx context.Context, d *backup.Draft, all []api.RedisServer, after func(time.Duration) <-chan time.Time,
	open func(string) (io.ReadCloser, error),
) {
	for _, one := range api.Saved(all) {
		var file backup.File
		err := backups.ThroughFailover(ctx, after, func() (err error) {
			file, err = d.WriteEncrypted(ctx, func() (io.ReadCloser, error) { return open(one.Name) })
			if err != nil && one.Replicas == 0 {
				return backups.Lasting(err)
			}
			return err
		})
		if err != nil {
			d.MissPart(backup.ServerPart.Named(one.Name), err)
			continue
		}
		d.Servers = append(d.Servers, backup.Server{SavedServer: one, File: file})
	}
}

// serversAway returns the servers without a ready copy, and those with a part of a backup.
func serversAway(s kind.State) (out []backup.Part) {
	ready := map[string]bool{}
	for _, a := range s.Assignments {
		if !a.Once() && s.Done(a) {
			ready[a.Service] = true
		}
	}
	for _, one := range Key.In(s.Values).Requested() {
		if !ready[one.Service()] || one.Restoring != "" || kind.Backups.In(s.Values).CheckWhole(api.DropRedis.Named(one.Name)) != nil {
			out = append(out, backup.ServerPart.Named(one.Name))
		}
	}
	return out
}

func savedSecrets(ctx context.Context, c kind.Controller) (map[string]string, error) {
	s, err := look(ctx, c)
	return map[string]string{api.SecretSavedServers: s.servers.SavedPasswords()}, err
}
