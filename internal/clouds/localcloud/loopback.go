package localcloud

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"runtime"
	"syscall"
	"time"

	"devctl/internal/base/backoff"
	"devctl/internal/proxy/gateway"
)

const (
	// publishTimeout is how long a published port may take to appear. Colima looks for new ones every few seconds.
	publishTimeout = 30 * time.Second
	publishPoll    = 50 * time.Millisecond
)

// bridgeTo reports whether this machine has an interface in the network of an address, and whether containers run
// there. Some VPNs claim all of 198.18.0.0/15, so their interfaces do not count.
func bridgeTo(address netip.Addr) (attached, inUse bool) {
	if runtime.GOOS != "linux" {
		return false, false
	}
	interfaces, _ := net.Interfaces() // without them, the gateway is tried
	for _, i := range interfaces {
		if i.Flags&net.FlagBroadcast == 0 {
			continue
		}
		own, _ := i.Addrs()
		for _, one := range own {
			if prefix, err := netip.ParsePrefix(one.String()); err == nil && prefix.Contains(address) {
				return true, i.Flags&net.FlagRunning != 0
			}
		}
	}
	return false, false
}

// portTaken reports whether a program on this machine has a port. Docker in a virtual machine may not notice that.
func portTaken(p gateway.Port) bool {
	var socket io.Closer
	var err error
	if p.Protocol == gateway.UDP {
		socket, err = net.ListenPacket("udp4", p.Outside().String())
	} else {
		socket, err = net.Listen("tcp4", p.Outside().String())
	}
	if err == nil {
		_ = socket.Close()
	}
	// Only root can try a privileged port, and macOS allows a socket next to one for all addresses.
	return errors.Is(err, syscall.EADDRINUSE) || p.Protocol != gateway.UDP && accepts(p)
}

func accepts(p gateway.Port) bool {
	conn, err := net.DialTimeout("tcp4", p.Outside().String(), time.Second)
	if err == nil {
		_ = conn.Close()
	}
	return err == nil
}

// awaitPorts waits until the TCP ports have arrived on this machine.
func awaitPorts(ctx context.Context, ports []gateway.Port) error {
	ctx, cancel := context.WithTimeout(ctx, publishTimeout)
	defer cancel()
	for _, p := range ports {
		for p.Protocol != gateway.UDP && !accepts(p) {
			if backoff.Sleep(ctx, publishPoll) != nil {
				return fmt.Errorf("publish %s: Docker does not forward this port to this machine", p.Outside())
			}
		}
	}
	return nil
}

// lockPorts keeps this user's other devctl processes from choosing ports.
func lockPorts(ctx context.Context) (unlock func(), err error) {
	dir := fmt.Sprint("/tmp/devctl-ports-", os.Getuid()) // processes with another TMPDIR use the same Docker
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("lock the published ports: %w", err)
	}
	return lockExclusively(ctx, dir)
}
