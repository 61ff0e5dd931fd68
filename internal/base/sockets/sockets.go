// Package sockets lists the TCP sockets in the network of a process.
package sockets

import (
	"fmt"
	"net/netip"

	"github.com/prometheus/procfs"
)

// State is the kernel's number for the state of a socket.
type State uint64

// The states of a server's sockets.
const (
	Established State = 1
	SynReceived State = 3
	CloseWait   State = 8
	Listening   State = 10
)

// Socket is a listener, or one end of a connection.
type Socket struct {
	Local      netip.AddrPort
	Remote     netip.Addr
	RemotePort uint16
	State      State
	User       int  // the ID of the user who has opened it
	Owned      bool // by a program; a connection is not until it is accepted
	Queued     bool // connections wait at a listener, or data at a connection
}

// Of returns the sockets in the network of the process with this folder, such as /proc/self.
func Of(process string) (all []Socket, err error) {
	proc, err := procfs.NewFS(process)
	if err != nil {
		return nil, fmt.Errorf("find the process: %w", err)
	}
	//lint:ignore SA1019 netlink only sees the caller's own network
	four, err := proc.NetTCP()
	if err != nil {
		return nil, fmt.Errorf("list the sockets of %s: %w", process, err)
	}
	//lint:ignore SA1019 as above
	six, _ := proc.NetTCP6() // a kernel may lack IPv6
	for _, s := range append(four, six...) {
		address, _ := netip.AddrFromSlice(s.LocalAddr)
		local := netip.AddrPortFrom(address.Unmap(), uint16(s.LocalPort))
		remote, _ := netip.AddrFromSlice(s.RemAddr)
		all = append(all, Socket{
			Local: local, Remote: remote.Unmap(), RemotePort: uint16(s.RemPort),
			State: State(s.St), User: int(s.UID), Owned: s.Inode != 0, Queued: s.RxQueue > 0,
		})
	}
	return all, nil
}
