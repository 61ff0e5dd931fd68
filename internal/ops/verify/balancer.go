package verify

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/web/externalbalancer"
	"devctl/internal/ops"
)

// balancerPatience covers the pause between two checks of a load balancer.
const balancerPatience = 35 * time.Second

// balancer sends requests through the load balancer. The spec lacks its public addresses, so they come from DNS.
func (t Trial) balancer(ctx context.Context) (string, error) {
	hosts, err := t.balancedHosts(ctx)
	if err != nil {
		return "", err
	}
	if len(hosts) == 0 {
		return "", skipped("no service has a host")
	}
	ports := []uint16{api.HTTPPort, api.HTTPSPort}
	if len(t.Spec.Endpoint.TrustedProxies) > 0 { // a CDN may answer plain HTTP itself
		ports = []uint16{api.HTTPSPort}
	}
	addresses := slices.SortedFunc(maps.Keys(hosts), netip.Addr.Compare)
	var attempts []func() error
	for _, address := range addresses {
		for _, port := range ports {
			attempts = append(attempts, func() error {
				return t.tryBalancer(ctx, netip.AddrPortFrom(address, port), hosts[address])
			})
		}
	}

	all := strings.Join(lists.Map(addresses, netip.Addr.String), ", ")
	result := all + " leads to each server, checks its health, and passes on the visitor's address"
	if slices.ContainsFunc(t.Spec.Balancers(), isOnePrivateAddress) {
		result += "; if its source address can change, list the VPC's range instead of a /32"
	}
	return result, tryAll(attempts)
}

// isOnePrivateAddress reports whether a range may only fit a load balancer until that gets another address.
func isOnePrivateAddress(cidr string) bool {
	prefix, err := netip.ParsePrefix(cidr)
	return err == nil && prefix.IsSingleIP() && prefix.Addr().IsPrivate()
}

// balancedHosts returns a host for each address in DNS that this machine has a route to.
func (t Trial) balancedHosts(ctx context.Context) (map[netip.Addr]string, error) {
	const fix = "point its A and AAAA records at the load balancer"
	hosts := map[netip.Addr]string{}
	for _, text := range t.status.Within("").URLs() {
		parsed, err := url.Parse(anyName(text))
		if err != nil {
			return nil, fmt.Errorf("read the URL of a service: %w", err)
		}
		host := parsed.Hostname()
		addresses, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
		if err != nil {
			return nil, ops.WithNext(fmt.Errorf("find %s in DNS: %w", host, err), fix)
		}
		for _, address := range lists.Map(addresses, netip.Addr.Unmap) {
			if slices.Contains(t.Spec.ServerAddresses(), address.String()) {
				return nil, ops.WithNext(fmt.Errorf("%s leads to the server at %s", host, address), fix)
			}
			if address.Is4() || hasRoute(address) {
				hosts[address] = host
			}
		}
	}
	return hosts, nil
}

// hasRoute sends nothing. Many networks have no IPv6.
func hasRoute(address netip.Addr) bool {
	conn, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(netip.AddrPortFrom(address, api.HTTPSPort)))
	return err == nil && conn.Close() == nil
}

func (t Trial) tryBalancer(ctx context.Context, at netip.AddrPort, host string) error {
	err := externalbalancer.Trial{
		Address:  at.String(),
		TLS:      at.Port() == api.HTTPSPort,
		Host:     host,
		Servers:  t.Spec.Servers.Names(),
		Proxied:  len(t.Spec.Endpoint.TrustedProxies) > 0,
		Patience: balancerPatience,
	}.Run(ctx)
	if err == nil {
		return nil
	}
	err = fmt.Errorf("the load balancer at %s: %w", at, err)
	if fault, is := errors.AsType[*externalbalancer.Fault](err); is {
		return ops.WithNext(err, fault.Fix)
	}
	return ops.WithNext(err, fmt.Sprintf("let the load balancer listen at port %d, with TCP", at.Port()))
}
