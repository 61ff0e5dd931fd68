// Package dial opens devctl's connections to a stack. They are direct, unless a gateway leads to the stack's network.
package dial

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strings"
	"time"
)

// Context connects like net.Dialer.DialContext.
func Context(ctx context.Context, network, address string) (net.Conn, error) {
	target, _ := netip.ParseAddrPort(address) // a name has no route
	if route, found := routeTo(target.Addr()); found {
		return Through(ctx, route.Tunnel, route.Token, target)
	}
	if ways := waysTo(network, target); len(ways) > 0 {
		return fastest(ctx, ways)
	}
	return new(net.Dialer).DialContext(ctx, network, address)
}

// Timeout is Context for TCP, with a time limit.
func Timeout(ctx context.Context, address string, limit time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return Context(ctx, "tcp", address)
}

// TLS is Context for TCP, and starts TLS unless config is nil.
func TLS(ctx context.Context, address string, config *tls.Config) (net.Conn, error) {
	conn, err := Context(ctx, "tcp", address)
	if err != nil || config == nil {
		return conn, err
	}
	if config.ServerName == "" {
		config = config.Clone()
		config.ServerName, _, _ = net.SplitHostPort(address) // the connection shows that it is valid
	}
	secured := tls.Client(conn, config)
	if err := secured.HandshakeContext(ctx); err != nil {
		_ = conn.Close()
		return nil, err
	}
	return secured, nil
}

// Through connects to a target with HTTP's CONNECT at a tunnel. Its errors have the type of a direct attempt's.
func Through(ctx context.Context, tunnel netip.AddrPort, token string, target netip.AddrPort) (net.Conn, error) {
	failed := func(err error) error {
		cause := fmt.Errorf("gateway %s: %w", tunnel, err)
		return &net.OpError{Op: "dial", Net: "tcp", Addr: net.TCPAddrFromAddrPort(target), Err: cause}
	}
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", tunnel.String())
	if err != nil {
		return nil, failed(err)
	}
	unwatch := context.AfterFunc(ctx, func() { _ = conn.Close() })
	err = connect(conn, token, target)
	if !unwatch() {
		err = ctx.Err()
	}
	if err != nil {
		_ = conn.Close()
		return nil, failed(err)
	}
	return conn, nil
}

// maxAnswer is the longest answer of a tunnel, in bytes.
const maxAnswer = 1024

// connect reads the answer byte by byte, because what follows it is from the target.
func connect(conn net.Conn, token string, target netip.AddrPort) error {
	const request = "CONNECT %[1]s HTTP/1.1\r\nHost: %[1]s\r\nProxy-Authorization: Bearer %[2]s\r\n\r\n"
	if _, err := fmt.Fprintf(conn, request, target, token); err != nil {
		return err
	}
	var answer strings.Builder
	for !strings.HasSuffix(answer.String(), "\r\n\r\n") {
		if answer.Len() == maxAnswer {
			return errors.New("another program answers at this port")
		}
		if _, err := io.CopyN(&answer, conn, 1); err != nil {
			return err
		}
	}
	status, _, _ := strings.Cut(strings.TrimPrefix(answer.String(), "HTTP/1.1 "), "\r\n")
	if !strings.HasPrefix(status, "200 ") {
		return fmt.Errorf("it answers %q", status)
	}
	return nil
}
