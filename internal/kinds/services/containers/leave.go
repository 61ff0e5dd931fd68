package containers

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"devctl/internal/base/backoff"
	"devctl/internal/base/sockets"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/services/routes"
	"devctl/internal/kinds/web/externalbalancer"
	"devctl/units"
)

// leave runs before the endpoint's address moves away, which breaks all connections to it. Clients of the stack's own
// services first finish their requests. New connections get no answer, so their kernels try again, and reach the next holder.
// The node's own containers are exempt: they need their databases for those requests.
func leave(ctx context.Context, c kind.Call) error {
	n, err := c.Node()
	ports := routes.PublishedPorts()
	if err != nil || len(ports) == 0 || crashed() || !routes.AddressMoves() {
		return err
	}
	rules := portSet("ports", ports, 2*drainTime) + fmt.Sprintf("chain input { type filter hook input priority 0; "+
		"iif != lo ip saddr != %s ip daddr != { %s, %s } tcp dport @ports %s drop; }; ",
		units.ContainerNetwork, n.Address, units.ServiceNetwork, newConnection)
	if err := replaceTable(ctx, c, "inet devctl_leave", rules); err != nil {
		return err
	}
	if err := endKeepAlives(ctx, c); err != nil {
		return err
	}
	return waitIdle(ctx, "self", drainTime, func(s sockets.Socket) bool {
		return comesFromOutside(s, n.Address) && slices.Contains(ports, fmt.Sprint(s.Local.Port()))
	})
}

// comesFromOutside reports whether a connection may depend on the endpoint's address.
func comesFromOutside(s sockets.Socket, node string) bool {
	local := s.Local.Addr()
	toNode := local.String() == node || local.IsLoopback()
	toService := netip.MustParsePrefix(units.ServiceNetwork).Contains(local)
	return !toNode && !toService && !netip.MustParsePrefix(units.ContainerNetwork).Contains(s.Remote)
}

// pause runs before the proxy of the services stops, and its next start ends it. It closes one way after another, so that
// each client waits as briefly as it can.
func pause(ctx context.Context, c kind.Call) error {
	n, err := c.Node()
	if err != nil || crashed() {
		return err
	}
	if stopping, err := c.ShutsDown(ctx); err != nil || stopping {
		return err // the handover has sent the clients away
	}
	if err := externalbalancer.Leave(ctx, c); err != nil {
		c.Log.Warn("visitors of the load balancer wait for the proxy", "error", err)
	}
	if err := refuseOtherProxies(ctx, c, n.Address); err != nil {
		return err
	}
	if err := pauseVisitors(ctx, c); err != nil {
		return err
	}
	return pauseSet(ctx, c, "containers", units.ContainerNetwork)
}

// refuseOtherProxies keeps them from this node's instances, which will not reach their databases for a moment.
func refuseOtherProxies(ctx context.Context, c kind.Call, node string) error {
	if err := replaceTable(ctx, c, routes.PauseTable, pauseRules(node, routes.HTTPPorts(node))); err != nil {
		return err
	}
	return backoff.Sleep(ctx, drainTime) // for their checks, and the requests that they have sent
}

// pauseVisitors lets open requests end. New connections get no answer, so their kernels try again.
func pauseVisitors(ctx context.Context, c kind.Call) error {
	ports := routes.PublishedPorts()
	if len(ports) == 0 {
		return nil
	}
	if err := pauseSet(ctx, c, "published", ports...); err != nil {
		return err
	}
	worker := routes.Worker(ctx)
	if err := endKeepAlives(ctx, c); err != nil {
		return err
	}
	awaitNextWorker(ctx, worker)
	return waitIdle(ctx, "self", drainTime, func(s sockets.Socket) bool {
		fromContainer := netip.MustParsePrefix(units.ContainerNetwork).Contains(s.Remote)
		return !fromContainer && !s.Remote.IsLoopback() && slices.Contains(ports, fmt.Sprint(s.Local.Port()))
	})
}

// pauseSet fills a set of pauseRules.
func pauseSet(ctx context.Context, c kind.Call, set string, elements ...string) error {
	command := fmt.Sprintf("add element %s %s { %s }", routes.PauseTable, set, strings.Join(elements, ", "))
	if _, err := c.Output(ctx, "nft", command); err != nil {
		return fmt.Errorf("let new connections wait: %w", err)
	}
	return nil
}

// pauseRules returns the content of routes.PauseTable. The sets for visitors and for containers are still empty.
func pauseRules(node string, instances []string) string {
	return portSet("published", nil, units.PauseTime) + portSet("instances", instances, units.PauseTime) +
		fmt.Sprintf("set containers { type ipv4_addr; flags interval, timeout; timeout %[1]s; }; "+
			"chain input { type filter hook input priority 0; "+
			"iif != lo ip saddr != %[2]s tcp dport @published %[3]s drop; "+
			"ip saddr @containers %[3]s drop; }; "+
			"chain forward { type filter hook forward priority -1; "+
			"ip saddr != %[2]s %[3]s ct original ip daddr %[4]s ct original proto-dst @instances reject with tcp reset; }; ",
			units.PauseTime, units.ContainerNetwork, newConnection, node)
}

// portSet returns a set of nftables that empties itself after a time.
func portSet(name string, ports []string, lifetime time.Duration) string {
	elements := ""
	if len(ports) > 0 {
		elements = "elements = { " + strings.Join(ports, ", ") + " }; "
	}
	return fmt.Sprintf("set %s { type inet_service; timeout %s; %s}; ", name, lifetime, elements)
}

func replaceTable(ctx context.Context, c kind.Call, name, content string) error {
	if _, err := c.Output(ctx, "nft", fmt.Sprintf("table %[1]s; delete table %[1]s; table %[1]s { %[2]s}", name, content)); err != nil {
		return fmt.Errorf("let new connections wait: %w", err)
	}
	return nil
}

// endKeepAlives reloads the proxy. HAProxy then closes each HTTP connection when it is between two requests.
func endKeepAlives(ctx context.Context, c kind.Call) error {
	if _, err := c.Output(ctx, "podman", "kill", "--signal=USR2", strings.TrimSuffix(units.ServicesProxyName, ".service")); err != nil {
		return fmt.Errorf("reload the proxy: %w", err)
	}
	return nil
}

// awaitNextWorker waits for the end of a reload. Until then, HAProxy ignores the signal to stop.
func awaitNextWorker(ctx context.Context, before string) {
	ctx, cancel := context.WithTimeout(ctx, routes.ReloadTime)
	defer cancel()
	for range backoff.Ticks(ctx, 50*time.Millisecond) {
		if now := routes.Worker(ctx); now != "" && now != before {
			return
		}
	}
}
