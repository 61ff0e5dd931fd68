package dial

import (
	"cmp"
	"context"
	"io"
	"net"
	"net/netip"
	"strconv"
	"sync"
	"time"

	"devctl/internal/base/backoff"
	"devctl/internal/base/duplex"
)

// headStart is how long a server may be silent before the next one is tried too, as in RFC 8305.
const headStart = 250 * time.Millisecond

// Servers are addresses that serve the same, like the A records of one name.
type Servers struct {
	Addresses []string
	OwnPort   string // at this port, it matters which of them answers
	// Closed reports whether the servers' firewall may close a port. Connections to it use Relays, one for each server.
	Closed func(port int) bool
	Relays []Relay
}

// Relay connects to a port from inside the stack. ctx only limits the time to connect.
type Relay func(ctx context.Context, port int) (io.ReadWriteCloser, error)

// connect adds a pipe, which gives the stream the deadlines of a connection.
func (r Relay) connect(ctx context.Context, port int) (net.Conn, error) {
	stream, err := r(ctx, port)
	if err != nil {
		return nil, err
	}
	near, far := net.Pipe()
	// Without CloseWrite, closing the pipe also ends a stream whose server is lost.
	go duplex.Join(context.WithoutCancel(ctx), far, struct{ io.ReadWriteCloser }{stream})
	return near, nil
}

// way opens a connection.
type way func(context.Context) (net.Conn, error)

var serversByFirst sync.Map

// SetServers lets each connection to the first address use the others if that one does not answer.
func SetServers(s Servers) { serversByFirst.Store(s.Addresses[0], s) }

// waysTo returns all ways that can stand for an address, or none.
func waysTo(network string, target netip.AddrPort) (ways []way) {
	value, _ := serversByFirst.Load(target.Addr().String())
	servers, _ := value.(Servers)
	port := int(target.Port())
	switch {
	case servers.Closed != nil && servers.Closed(port):
		for _, relay := range servers.Relays {
			ways = append(ways, func(ctx context.Context) (net.Conn, error) { return relay.connect(ctx, port) })
		}
	case strconv.Itoa(port) != servers.OwnPort:
		for _, host := range servers.Addresses {
			ways = append(ways, func(ctx context.Context) (net.Conn, error) {
				return new(net.Dialer).DialContext(ctx, network, net.JoinHostPort(host, strconv.Itoa(port)))
			})
		}
	}
	return ways
}

// fastest returns the first connection on any way, or else the first error.
func fastest(ctx context.Context, ways []way) (net.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	conns, errs := make(chan net.Conn, len(ways)), make([]error, len(ways))
	var attempts sync.WaitGroup
	for i, open := range ways {
		attempts.Go(func() {
			_ = backoff.Sleep(ctx, time.Duration(i)*headStart) // if ctx ends, the attempt fails at once
			var conn net.Conn
			if conn, errs[i] = open(ctx); errs[i] == nil {
				conns <- conn
				cancel()
			}
		})
	}
	attempts.Wait()
	close(conns)
	first, connected := <-conns
	if !connected {
		return nil, cmp.Or(errs...)
	}
	for late := range conns {
		_ = late.Close() // nothing was sent
	}
	return first, nil
}
