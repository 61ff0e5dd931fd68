package relay

import (
	"errors"
	"syscall"
)

// forClients lets a socket have the endpoint's address, which comes and goes.
func forClients(_, _ string, c syscall.RawConn) error { return set(c, syscall.IP_FREEBIND, 1) }

// forInstances lets a socket report that its container or machine is gone. A large datagram is split, and causes no such error.
func forInstances(_, _ string, c syscall.RawConn) error {
	return errors.Join(set(c, syscall.IP_RECVERR, 1), set(c, syscall.IP_MTU_DISCOVER, syscall.IP_PMTUDISC_DONT))
}

func set(c syscall.RawConn, option, value int) (refused error) {
	err := c.Control(func(fd uintptr) { refused = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_IP, option, value) })
	return errors.Join(err, refused)
}
