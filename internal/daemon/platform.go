package daemon

import (
	"context"
	"fmt"
	"net/http"
	"path/filepath"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/controller"
	"devctl/internal/etcd/snapshot"
	"devctl/internal/proxy/endpoint"
)

// cloud is what a node needs from the cloud that it runs on.
type cloud interface {
	identifier
	// Open opens an object in the stack's bucket.
	Open(ctx context.Context, url string) (*http.Response, error)
	// Attach asks for the disk with the given ID, unless it comes with the machine.
	Attach(ctx context.Context, disk string) error
	// Endpoint returns what moves the endpoint's address to this machine.
	Endpoint(ctx context.Context, claim endpoint.Claim) (endpoint.Cloud, error)
	// Equip sets where a controller stores snapshots and backups, and how it starts and stops machines.
	Equip(config *controller.Config) error
}

// newCloud returns the cloud that the environment names, or nil for a local node or a server.
func newCloud(get getter) (cloud, error) {
	p := api.Platform(get(keyPlatform))
	c, known := clouds(get(keyRegistry))[p]
	if !known && p != "" && p != api.PlatformLocal && !p.Facts().Installed {
		return nil, fmt.Errorf("%s: unknown cloud %q", keyPlatform, p)
	}
	return c, nil
}

// equip gives a controller what its platform offers.
func equip(config *controller.Config, get getter) error {
	c, err := newCloud(get)
	if err != nil {
		return err
	}
	if c != nil {
		return c.Equip(config)
	}
	if api.Platform(get(keyPlatform)).Facts().Depot {
		return equipWithDepot(config)
	}
	config.Snapshots = snapshot.Dir(api.SnapshotsDir)
	config.Backups = func(api.BackupSpec) backup.Place { return backup.Socket(api.BackupsSocket) }
	config.Spares = sparesFile(filepath.Join(api.SnapshotsDir, api.SparesFile))
	return nil
}
