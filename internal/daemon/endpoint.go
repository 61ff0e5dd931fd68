package daemon

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"strings"

	"devctl/api"
	"devctl/api/facts"
	"devctl/internal/etcd/discovery"
	"devctl/internal/proxy/endpoint"
	"devctl/internal/proxy/haproxy"
)

// runEndpoint keeps the stack's address at this worker while it should be there. keepalived decides that.
// Where firewalls block VRRP, the load balancers elect one of them in etcd.
func runEndpoint(ctx context.Context, get getter, log *slog.Logger) error {
	n, err := parseNode(get)
	if err != nil {
		return err
	}
	keeper := endpoint.Keeper{Address: get(endpoint.KeyAddress), File: api.EndpointFile, Log: log}
	if keeper.Address == "" {
		return fmt.Errorf("%s is missing: %s must set the address", endpoint.KeyAddress, endpoint.EnvFile)
	}
	if err := endpoint.Report(keeper.File, ""); err != nil { // a process that was killed has left it
		return err
	}
	if keeper.Cloud, err = addressOf(ctx, n, get, log); err != nil {
		return err
	}
	if facts.Of(n.Platform).BlocksVRRP {
		return holdWhileElected(ctx, n, keeper, get(endpoint.KeyStatsPort), log)
	}
	keeper.Serves = haproxy.Serves(get(endpoint.KeyStatsPort))
	keeper.Elsewhere = func() bool { return endpoint.Reported(api.EndpointHolderFile) != "" }
	notify(log, "watching keepalived")
	shrink(log)
	return endpoint.WhileMarked(ctx, marked, keeper.Hold)
}

// addressOf returns the endpoint's address in the node's cloud.
func addressOf(ctx context.Context, n node, get getter, log *slog.Logger) (address endpoint.Cloud, err error) {
	c, err := newCloud(get)
	if c == nil {
		return nil, cmp.Or(err, fmt.Errorf("%s is %q: keepalived moves the address there, without this service", keyPlatform, n.Platform))
	}
	claim := endpoint.Claim{Address: get(endpoint.KeyAddress), Allocation: get(endpoint.KeyAllocation), Machine: n.ID}
	if facts.Of(n.Platform).EndpointToken != "" {
		token, err := os.ReadFile(endpoint.TokenFile)
		if err != nil {
			return nil, fmt.Errorf("read the token for moving the address: %w", err)
		}
		claim.Token = strings.TrimSpace(string(token))
	}
	err = persist(ctx, log, "cannot identify this machine yet, retrying", func() (err error) {
		address, err = c.Endpoint(ctx, claim)
		return err
	})
	return address, err
}

// holdWhileElected takes part in the election as this node, and holds the address while it is elected.
func holdWhileElected(ctx context.Context, n node, keeper endpoint.Keeper, statsPort string, log *slog.Logger) error {
	config, err := clientTLS(api.NodePKIDir, "node")
	if err != nil {
		return err
	}
	cli, err := discovery.Dial(discovery.Endpoints(n.Mains), config)
	if err != nil {
		return err
	}
	defer func() { _ = cli.Close() }()
	go discovery.KeepEndpoints(cli, mainsInterval, currentMains)
	notify(log, "standing for election")
	shrink(log)
	elect := func(ctx context.Context, elected func(context.Context) error) error {
		return discovery.Elect(ctx, cli, discovery.EndpointKey, n.Identity.Name, elected)
	}
	return endpoint.WhileElected(ctx, keeper.HolderFirst(elect), haproxy.Serves(statsPort), keeper.Hold, log)
}

// marked reports whether keepalived wants this machine to hold the address.
func marked() (bool, error) {
	addresses, err := net.InterfaceAddrs()
	if err != nil {
		return false, fmt.Errorf("read keepalived's state: %w", err)
	}
	for _, a := range addresses {
		if ip, ok := a.(*net.IPNet); ok && ip.IP.String() == api.EndpointMarker {
			return true, nil
		}
	}
	return false, nil
}
