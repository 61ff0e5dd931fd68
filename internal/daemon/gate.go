package daemon

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"strconv"

	"golang.org/x/sync/errgroup"

	"devctl/api"
	"devctl/internal/etcd/discovery"
	"devctl/internal/etcd/etcdmember"
)

// gateEtcd accepts the connections of etcd's clients where all nodes expect this member, and passes them on to it.
func gateEtcd(ctx context.Context, get getter, log *slog.Logger) error {
	n, err := parseNode(get)
	if err != nil {
		return err
	}
	port := strconv.Itoa(api.EtcdClientPort)
	gate := etcdmember.Gate{Member: net.JoinHostPort("127.0.0.1", port), Log: log}
	for _, m := range n.Mains {
		address, err := netip.ParseAddr(m.Address)
		if err != nil {
			return fmt.Errorf("read the address of %s: %w", m.Name, err)
		}
		gate.Mains = append(gate.Mains, address)
	}
	tls, err := clientTLS(api.NodePKIDir, "controller")
	if err != nil {
		return err
	}
	etcd, err := discovery.Dial([]string{"https://" + gate.Member}, tls)
	if err != nil {
		return err
	}
	defer func() { _ = etcd.Close() }()
	l, err := net.Listen("tcp", net.JoinHostPort(n.Identity.Address, port))
	if err != nil {
		return fmt.Errorf("listen for clients of etcd: %w", err)
	}
	notify(log, "passing clients on to etcd")
	shrink(log)
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return followFile(ctx, get, api.PlatformEnvFile) })
	g.Go(func() error { return gate.Serve(ctx, l) })
	g.Go(func() error { return discovery.FollowRevoked(ctx, etcd, log, gate.HangUp) })
	return g.Wait()
}
