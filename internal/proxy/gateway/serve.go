package gateway

import (
	"bufio"
	"context"
	"crypto/subtle"
	"encoding/json"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"golang.org/x/sync/errgroup"

	"devctl/internal/base/dial"
	"devctl/internal/base/duplex"
	"devctl/internal/pki"
	"devctl/internal/proxy/relay"
)

// SetupFile has the Setup in a gateway's container.
const SetupFile = "/etc/gateway.json"

// ProxyProgram is HAProxy in a gateway's container.
const ProxyProgram = "/usr/sbin/haproxy"

// connectTimeout limits a connection attempt in the stack's network.
const connectTimeout = 3 * time.Second

// Setup is all that a gateway needs.
type Setup struct {
	Config
	Certificate pki.Pair `json:"certificate"` // for the loopback, if CA is set
}

// Serve runs the gateway of the Setup in a file, until ctx ends or a part fails. It writes other files next to it.
func Serve(ctx context.Context, haproxy, file string, log *slog.Logger) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return fmt.Errorf("read the gateway's setup: %w", err)
	}
	var s Setup
	if err := json.Unmarshal(text, &s); err != nil {
		return fmt.Errorf("read %s: %w", file, err)
	}
	cluster, err := newTranslator(s)
	if err != nil {
		return err
	}

	dir := filepath.Dir(file)
	parts, running := errgroup.WithContext(ctx)
	parts.Go(func() error { return s.serveTCP(running, haproxy, filepath.Join(dir, "gateway-tcp.cfg")) })
	parts.Go(func() error { return s.serveUDP(running, filepath.Join(dir, "gateway-udp.json"), log) })
	handlers := map[Protocol]handler{Tunnel: s.tunnel, Cluster: cluster.serve}
	for _, p := range s.Ports {
		if handle := handlers[p.Protocol]; handle != nil {
			parts.Go(func() error { return s.accept(running, p, handle) })
		}
	}

	if err := parts.Wait(); ctx.Err() == nil {
		return err
	}
	return nil
}

func (c Config) serveTCP(ctx context.Context, haproxy, file string) error {
	config := c.proxyConfig()
	if config == "" {
		return nil
	}
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		return fmt.Errorf("write HAProxy's configuration: %w", err)
	}

	proxy := exec.CommandContext(ctx, haproxy, "-db", "-f", file)
	proxy.Stderr = os.Stderr
	err := proxy.Run()
	return fmt.Errorf("HAProxy has exited: %v", err)
}

func (c Config) serveUDP(ctx context.Context, file string, log *slog.Logger) error {
	routes := relay.Routes{}
	for _, p := range c.Ports {
		if p.Protocol == UDP {
			routes[c.Inside(p)] = []netip.AddrPort{p.Address}
		}
	}
	if err := os.WriteFile(file, []byte(routes.File().Content), 0o600); err != nil {
		return fmt.Errorf("write the UDP routes: %w", err)
	}
	return relay.Run(ctx, file, nil, log)
}

// handler serves one client of a port.
type handler func(ctx context.Context, p Port, client bufferedConn)

// bufferedConn is a connection whose first bytes can be inspected.
type bufferedConn struct {
	net.Conn
	reader *bufio.Reader
}

func (c bufferedConn) Read(p []byte) (int, error) { return c.reader.Read(p) }

func (c bufferedConn) CloseWrite() error { return closeWrite(c.Conn) }

func closeWrite(conn net.Conn) error {
	if half, ok := conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return conn.Close()
}

func (c Config) accept(ctx context.Context, p Port, handle handler) error {
	listener, err := net.Listen("tcp4", c.Inside(p).String())
	if err != nil {
		return err
	}
	defer listener.Close()
	defer context.AfterFunc(ctx, func() { _ = listener.Close() })()

	for {
		client, err := listener.Accept()
		if err != nil {
			return err
		}
		go func() {
			defer client.Close()
			from, err := netip.ParseAddrPort(client.RemoteAddr().String())
			if err == nil && c.Network.admits(from.Addr()) {
				handle(ctx, p, bufferedConn{client, bufio.NewReader(client)})
			}
		}()
	}
}

// tunnel answers HTTP's CONNECT for addresses in the stack's network. HAProxy could not tell devctl whether the target
// has accepted the connection.
func (c Config) tunnel(ctx context.Context, _ Port, client bufferedConn) {
	answer := func(status int, text string) { _, _ = fmt.Fprintf(client, "HTTP/1.1 %d %s\r\n\r\n", status, text) }
	request, err := http.ReadRequest(client.reader)
	if err != nil {
		return
	}

	given := request.Header.Get("Proxy-Authorization")
	if subtle.ConstantTimeCompare([]byte(given), []byte("Bearer "+c.Token)) != 1 {
		answer(http.StatusProxyAuthRequired, "this port is only for devctl")
		return
	}

	target, _ := netip.ParseAddrPort(request.Host) // an invalid one is in no network
	inStack := c.Network.Prefix.Contains(target.Addr()) && target.Addr() != c.Network.Engine()
	if request.Method != http.MethodConnect || !inStack {
		answer(http.StatusForbidden, "this port only connects to the nodes in "+c.Network.Prefix.String())
		return
	}

	server, err := dial.Timeout(ctx, target.String(), connectTimeout)
	if err != nil {
		answer(http.StatusBadGateway, err.Error())
		return
	}
	answer(http.StatusOK, "OK")
	duplex.Join(ctx, client, server)
}
