package routes

import (
	"context"
	"os"

	"devctl/api"
	"devctl/internal/proxy/haproxy"
	"devctl/internal/proxy/keepalived"
)

// PauseTable has the rules that let clients wait while this node's proxy restarts.
const PauseTable = haproxy.PauseTable

// AddressMoves reports whether this node takes turns with others in having the endpoint's address.
func AddressMoves() bool {
	_, err := os.Stat(keepalived.ConfigFile)
	return err == nil
}

// Neighbours returns the other addresses (host:port) that share their clients with one of these, in this node's proxy.
func Neighbours(own []string) []string { return haproxy.Neighbours(runningConfig(), own) }

// PublishedPorts returns the ports that this node's proxy has open for clients.
func PublishedPorts() []string { return haproxy.Published(runningConfig()) }

// HTTPPorts returns the ports at a node's address to which the proxies send HTTP requests.
func HTTPPorts(address string) []string { return haproxy.HTTPPorts(runningConfig(), address) }

// Worker identifies the process of this node's proxy that accepts connections. It is "" if the proxy does not answer.
func Worker(ctx context.Context) string { return haproxy.Worker(ctx, api.ServicesProxySocket) }

// AwaitLoaded waits until this node's proxy only works with its latest configuration.
func AwaitLoaded(ctx context.Context) error { return haproxy.Loaded(ctx) }

func runningConfig() string {
	config, _ := os.ReadFile(haproxy.ServicesConfig) // a node without services has none
	return string(config)
}
