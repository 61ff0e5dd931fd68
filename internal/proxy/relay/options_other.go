//go:build !linux

package relay

import "syscall"

// Only nodes run the relay. On other systems, devctl only renders its routes.
var forClients, forInstances func(network, address string, c syscall.RawConn) error
