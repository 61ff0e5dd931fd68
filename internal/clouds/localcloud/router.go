package localcloud

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"reflect"
	"slices"

	"github.com/moby/moby/api/types/container"

	"devctl/api"
	"devctl/images"
	"devctl/internal/proxy/gateway"
)

// roleRouter is the role of the container that leads port 443 of the loopback to the hosts of all stacks.
const roleRouter = "router"

// routeHosts replaces the hosts of a stack in the router. The router only exists while a stack has some.
func (c *Cloud) routeHosts(ctx context.Context, stack string, sites gateway.Sites, set func() (*images.Set, error)) error {
	found, err := c.findProxies[gateway.Router](ctx, roleRouter)
	if err != nil || len(sites.Hosts) == 0 && len(found[""].config[stack].Hosts) == 0 {
		return err
	}
	unlock, err := lockPorts(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	if found, err = c.findProxies[gateway.Router](ctx, roleRouter); err != nil {
		return err
	}
	networks, err := c.stackNetworks(ctx)
	if err != nil {
		return err
	}
	old := found[""]
	router, conflicts := nextRouter(old.config, networks, stack, sites)
	switch {
	case len(router) == 0, len(sites.Hosts) == 0 && !old.running: // the next command of another stack starts one
		err = c.removeProxies(ctx, roleRouter, "", "")
	case !old.running || !reflect.DeepEqual(router, old.config):
		err = c.replaceRouter(ctx, old, router, set)
	}
	return errors.Join(err, conflicts)
}

// nextRouter returns the router with a stack's sites, and without stacks whose networks are gone. A host stays with the
// stack that had it first, and the error says so.
func nextRouter(old gateway.Router, networks map[string]netip.Prefix, stack string, sites gateway.Sites) (gateway.Router, error) {
	router := gateway.Router{}
	for other, theirs := range old {
		if other != stack && networks[other] == theirs.Network.Prefix {
			router[other] = theirs
		}
	}
	var conflicts []error
	own := gateway.Sites{Network: sites.Network}
	for _, host := range slices.Sorted(slices.Values(sites.Hosts)) {
		if owner := router.Owner(host); owner != "" {
			const text = "https://%s leads to stack %q; choose another host, or run `devctl stack stop -s %[2]s`"
			conflicts = append(conflicts, fmt.Errorf(text, host, owner))
			continue
		}
		own.Hosts = append(own.Hosts, host)
	}
	if len(own.Hosts) > 0 {
		router[stack] = own
	}
	return router, errors.Join(conflicts...)
}

func (c *Cloud) replaceRouter(ctx context.Context, old proxy[gateway.Router], router gateway.Router, set func() (*images.Set, error)) error {
	usable := func(p gateway.Port) bool {
		ours := slices.ContainsFunc(old.ports, func(had container.PortSummary) bool { return had.PublicPort == p.Local })
		return ours || !portTaken(p)
	}
	https, http := gateway.Port{Local: api.HTTPSPort}, gateway.Port{Local: api.HTTPPort}
	if !usable(https) {
		return fmt.Errorf("the hosts need %s, but another program has this port; `sudo lsof -i :%d` names it",
			https.Outside(), https.Local)
	}
	label, _ := json.Marshal(router) // encoding these types cannot fail
	spec := proxySpec{
		name: "devctl-" + roleRouter, role: roleRouter, config: label,
		args:      []string{"-db", "-f", gateway.ProxyFile},
		addresses: map[string]netip.Addr{},
		ports:     []gateway.Port{https},
		files:     []images.File{{Name: gateway.ProxyFile, Mode: 0o644, Data: []byte(router.ProxyConfig())}},
	}
	if usable(http) { // it only redirects
		spec.ports = append(spec.ports, http)
	}
	for stack, sites := range router {
		spec.addresses[stack] = sites.Network.Router()
	}
	if err := c.replaceProxy(ctx, set, spec); err != nil {
		return fmt.Errorf("%w; in Docker Desktop, allow privileged port mapping in the advanced settings", err)
	}
	return awaitPorts(ctx, spec.ports)
}

// leaveRouter removes the hosts of a stack.
func (c *Cloud) leaveRouter(ctx context.Context, stack string) error {
	return c.routeHosts(ctx, stack, gateway.Sites{}, nil)
}
