// Package serversdriver is what commands do to a stack on the user's own servers.
package serversdriver

import (
	"context"

	"devctl/internal/clouds/driver"
	"devctl/internal/clouds/servers"
	"devctl/internal/clouds/servers/serverstore"
	"devctl/stacks"
)

// Driver is the driver for servers.
var Driver = driver.Driver{
	Traits:    driver.Traits{Rolls: true, InPlace: true, FixedWorkers: true, WorkerVolumes: true},
	Complete:  complete,
	CheckGone: checkGone,

	Stored:        serverstore.Open,
	Store:         serverstore.OpenBucket,
	Backups:       driver.Stored(serverstore.Open).Backups,
	Snapshots:     driver.Stored(serverstore.Open).Snapshots,
	BackupPlace:   serverstore.BackupPlace,
	SnapshotPlace: serverstore.SnapshotPlace,
}

func checkGone(ctx context.Context, spec *stacks.Spec) error {
	if len(spec.ExampleValues()) > 0 { // its servers are placeholders
		return nil
	}
	return new(servers.Cloud).CheckGone(ctx, servers.Of(spec))
}
