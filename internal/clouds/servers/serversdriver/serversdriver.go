// Package serversdriver is what commands do to a stack on the user's own servers.
package serversdriver

import (
	"devctl/internal/clouds/driver"
	"devctl/internal/clouds/servers/serverstore"
)

// Driver is the driver for servers.
var Driver = driver.Driver{
	Traits:   driver.Traits{Rolls: true, InPlace: true, FixedWorkers: true, WorkerVolumes: true},
	Complete: complete,

	Stored:        serverstore.Open,
	Store:         serverstore.OpenBucket,
	Backups:       driver.Stored(serverstore.Open).Backups,
	Snapshots:     driver.Stored(serverstore.Open).Snapshots,
	BackupPlace:   serverstore.BackupPlace,
	SnapshotPlace: serverstore.SnapshotPlace,
}
