package haproxy

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// bindLine matches the line of a port or a range, with its address, which may be empty.
var bindLine = regexp.MustCompile(`(?m)^    bind ([\d.]*):(\d+)(?:-(\d+))?( .*)?\n`)

// WithoutTaken removes the ports from a configuration on which another program of this machine listens, and returns them.
// HAProxy would refuse the whole configuration for one of them.
func WithoutTaken(config string) (_ string, ports []uint16) {
	id := ConfigID(config)
	config = bindLine.ReplaceAllStringFunc(config, func(line string) string {
		rest, busy := withoutTaken(line)
		ports = append(ports, busy...)
		return rest
	})

	newID := id
	for _, port := range ports {
		newID += fmt.Sprint("-", port)
	}
	return strings.Replace(config, description+id, description+newID, 1), ports
}

// withoutTaken returns the lines for the free ports of a bindLine, and its other ports.
func withoutTaken(line string) (rest string, ports []uint16) {
	found := bindLine.FindStringSubmatch(line)
	host, options := found[1], found[4]
	first, _ := strconv.Atoi(found[2]) // both have only digits
	last, _ := strconv.Atoi(cmp.Or(found[3], found[2]))
	address, err := netip.ParseAddr(cmp.Or(host, "0.0.0.0"))
	if err != nil {
		return line, nil
	}

	keepUpTo := func(end int) {
		if first <= end {
			rest += fmt.Sprintf("    bind %s:%d-%d%s\n", host, first, end, options)
		}
	}
	for port := first; port <= last; port++ {
		if taken(netip.AddrPortFrom(address, uint16(port))) {
			ports = append(ports, uint16(port))
			keepUpTo(port - 1)
			first = port + 1
		}
	}
	if len(ports) == 0 {
		return line, nil
	}
	keepUpTo(last)
	return rest, ports
}

// taken binds a socket with HAProxy's options, which share a port with a running HAProxy. It does not listen, because it
// would then get some of the clients.
func taken(at netip.AddrPort) bool {
	socket, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM, 0)
	if err != nil {
		return false
	}
	defer unix.Close(socket)
	for _, option := range []int{unix.SO_REUSEADDR, unix.SO_REUSEPORT} {
		if unix.SetsockoptInt(socket, unix.SOL_SOCKET, option, 1) != nil {
			return false
		}
	}
	err = unix.Bind(socket, &unix.SockaddrInet4{Addr: at.Addr().As4(), Port: int(at.Port())})
	return errors.Is(err, unix.EADDRINUSE)
}
