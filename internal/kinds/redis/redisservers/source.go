package redisservers

import (
	"context"
	"io"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/kinds/kind"
)

// Source adds the servers to backups, except those from the page.
var Source = kind.BackupSource{
	Save: saveServers, Away: serversAway, Secrets: savedSecrets,
	Download: func(ctx context.Context, c kind.BackupClient, d *backup.Draft) error {
		addServers(ctx, d, c.Assigned.Servers, func(name string) (io.ReadCloser, error) { return c.ServerData(ctx, name) })
		return nil
	},
}

func saveServers(ctx context.Context, c kind.Controller, d *backup.Draft) error {
	s, err := look(ctx, c)
	if err != nil {
		return err
	}
	addServers(ctx, d, s.servers.Requested(), func(name string) (io.ReadCloser, error) { return openServer(ctx, c, name) })
	return nil
}

func addServers(ctx context.Context, d *backup.Draft, all []api.RedisServer, open func(string) (io.ReadCloser, error)) {
	for _, one := range api.Saved(all) {
		file, err := d.WriteEncrypted(ctx, func() (io.ReadCloser, error) { return open(one.Name) })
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
		if !ready[one.Service()] || one.Restoring != "" {
			out = append(out, backup.ServerPart.Named(one.Name))
		}
	}
	return out
}

func savedSecrets(ctx context.Context, c kind.Controller) (map[string]string, error) {
	s, err := look(ctx, c)
	return map[string]string{api.SecretSavedServers: s.servers.SavedPasswords()}, err
}
