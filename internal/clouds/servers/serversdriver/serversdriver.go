// Package serversdriver is what commands do to a stack on the user's own servers.
package serversdriver

import "devctl/internal/clouds/driver"

// Driver is the driver for servers.
var Driver = driver.Driver{
	Traits:   driver.Traits{Rolls: true, InPlace: true, FixedWorkers: true, WorkerVolumes: true},
	Complete: complete,
}
