package dial

import (
	"cmp"
	"context"
	"net"
	"sync"
	"time"

	"devctl/internal/base/backoff"
)

// headStart is how long a server may be silent before the next one is tried too, as in RFC 8305.
const headStart = 250 * time.Millisecond

// Servers are addresses that serve the same, like the A records of one name.
type Servers struct {
	Addresses []string
	OwnPort   string // at this port, it matters which of them answers
}

var serversByFirst sync.Map

// SetServers lets each connection to the first address use the others if that one does not answer.
func SetServers(s Servers) { serversByFirst.Store(s.Addresses[0], s) }

// alternatives returns all targets that can stand for an address, or none.
func alternatives(address string) (targets []string) {
	host, port, _ := net.SplitHostPort(address) // the attempt reports a bad address
	value, _ := serversByFirst.Load(host)
	servers, _ := value.(Servers)
	if port == servers.OwnPort {
		return nil
	}
	for _, other := range servers.Addresses {
		targets = append(targets, net.JoinHostPort(other, port))
	}
	return targets
}

// fastest returns the first connection to any target, or else the first error.
func fastest(ctx context.Context, network string, targets []string) (net.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	conns, errs := make(chan net.Conn, len(targets)), make([]error, len(targets))
	var attempts sync.WaitGroup
	for i, target := range targets {
		attempts.Go(func() {
			_ = backoff.Sleep(ctx, time.Duration(i)*headStart) // if ctx ends, the attempt fails at once
			var conn net.Conn
			if conn, errs[i] = new(net.Dialer).DialContext(ctx, network, target); errs[i] == nil {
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
