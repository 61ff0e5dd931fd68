package readiness

import (
	"net/netip"

	"golang.org/x/sys/unix"
)

// knockMillis is ample, because the kernel answers by itself.
const knockMillis = 5

// Knock implements Ports. It holds back the last packet of the handshake and resets the connection, as the checks of
// HAProxy do. Some servers block a client that connects and sends nothing.
func (m Machine) Knock(port int) Answer {
	address, err := netip.ParseAddr(m.Address)
	if err != nil || !address.Is4() {
		return Silent
	}
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return Silent
	}
	defer unix.Close(fd)
	// Without these options, the program would only see one more connection.
	_ = unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_QUICKACK, 0)
	_ = unix.SetsockoptLinger(fd, unix.SOL_SOCKET, unix.SO_LINGER, &unix.Linger{Onoff: 1})
	err = unix.Connect(fd, &unix.SockaddrInet4{Addr: address.As4(), Port: port})
	if err == unix.EINPROGRESS {
		err = awaitConnection(fd)
	}
	switch err {
	case nil:
		return Open
	case unix.ECONNREFUSED:
		return Refused
	}
	return Silent
}

// awaitConnection returns the result of a connection that has been started.
func awaitConnection(fd int) error {
	ready, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLOUT}}, knockMillis)
	if err != nil {
		return err
	}
	if ready == 0 {
		return unix.ETIMEDOUT
	}
	code, err := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_ERROR)
	if err != nil || code == 0 {
		return err
	}
	return unix.Errno(code)
}
