package localcloud

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"time"

	"devctl/api"
	"devctl/images"
	"devctl/internal/base/backoff"
	"devctl/internal/base/dial"
	"devctl/internal/pki"
	"devctl/internal/proxy/gateway"
)

const (
	roleGateway = "gateway"
	// gatewayValidity is that of a gateway's certificate. macOS accepts at most 825 days.
	gatewayValidity = 800 * 24 * time.Hour
)

// Gateway is the way from this machine into a stack.
type Gateway struct {
	Endpoint netip.Addr
	// Program returns the SupervisorBinary.
	Program func() ([]byte, error)
	// Images is only called if Docker has no image of the proxy.
	Images func() (*images.Set, error)

	stack   string // "" until Docker has named it
	network gateway.Network
	config  *gateway.Config // nil if this machine reaches the stack directly
	hosts   []string        // the router is known to have them
}

// Direct reports whether this machine reaches the stack's addresses.
func (g *Gateway) Direct() bool { return g.config == nil }

// Open lets package dial reach the stack, and starts its gateway if that is needed. It does nothing for a stack that is
// not on this Docker engine. If it cannot find that out, it returns ErrNoEngine.
func (g *Gateway) Open(ctx context.Context) error {
	attached, inUse := bridgeTo(g.Endpoint)
	if inUse {
		return nil
	}
	return withCloud(func(c *Cloud) error {
		if err := g.findStack(ctx, c); err != nil || g.stack == "" {
			return err
		}
		if err := c.checkNotParked(ctx, g.stack); err != nil || attached {
			return err
		}
		return g.publishPorts(ctx, c, gateway.Wants{})
	})
}

// Publish lets other programs on this machine reach the stack. It only asks Docker if something may be missing.
func (g *Gateway) Publish(ctx context.Context, w gateway.Wants) error {
	if g.Direct() {
		w.Hosts = slices.DeleteFunc(slices.Clone(w.Hosts), func(host string) bool { return !gateway.IsLocalhost(host) })
	}
	newPorts := !g.Direct() && (w.Complete || !containsAll(g.config.Targets(), w.Targets) || w.CA != "" && w.CA != g.config.CA)
	newHosts := w.Complete || !containsAll(g.hosts, w.Hosts)
	if !newPorts && !newHosts {
		return nil
	}
	return withCloud(func(c *Cloud) error {
		err := g.findStack(ctx, c)
		if err != nil || g.stack == "" {
			return err
		}
		if newPorts {
			err = g.publishPorts(ctx, c, w)
		}
		if newHosts {
			g.hosts = w.Hosts // after an error, the next command tries again
			err = errors.Join(err, c.routeHosts(ctx, g.stack, gateway.Sites{Network: g.network, Hosts: w.Hosts}, g.Images))
		}
		return err
	})
}

func containsAll[T comparable](have, wanted []T) bool {
	return !slices.ContainsFunc(wanted, func(one T) bool { return !slices.Contains(have, one) })
}

// ErrNoEngine means that Docker does not say whether it has a stack.
var ErrNoEngine = errors.New("no Docker engine answers")

// findStack finds the stack by its address, because a stack elsewhere may have the name of a local one.
func (g *Gateway) findStack(ctx context.Context, c *Cloud) error {
	if g.stack != "" {
		return nil
	}
	networks, err := c.stackNetworks(ctx)
	if err != nil {
		return fmt.Errorf("%w at %s", ErrNoEngine, c.API.DaemonHost())
	}
	for stack, prefix := range networks {
		if prefix.Contains(g.Endpoint) {
			g.stack, g.network = stack, gateway.Network{Prefix: prefix, Endpoint: g.Endpoint}
		}
	}
	return nil
}

// publishPorts makes sure that the gateway runs with the wanted ports.
func (g *Gateway) publishPorts(ctx context.Context, c *Cloud, w gateway.Wants) error {
	unlock, err := lockPorts(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	all, err := c.findProxies[gateway.Config](ctx, roleGateway)
	if err != nil {
		return err
	}
	old := all[g.stack]
	delete(all, g.stack)
	config, err := g.plan(old, w, func(p gateway.Port) bool {
		for _, other := range all { // a stopped stack keeps its ports
			if slices.ContainsFunc(other.config.Ports, p.Collides) {
				return true
			}
		}
		return portTaken(p)
	})
	if err != nil {
		return err
	}
	outdated := w.Complete && old.outdated()
	if old.running && !outdated && reflect.DeepEqual(config, old.config) {
		return g.use(ctx, config)
	}
	if err := g.replace(ctx, c, config); err != nil {
		return err
	}
	if err := g.use(ctx, config); err != nil || g.Direct() {
		return err
	}
	return awaitPorts(ctx, config.Ports)
}

// plan returns the next config of the gateway.
func (g *Gateway) plan(old proxy[gateway.Config], w gateway.Wants, taken func(gateway.Port) bool) (gateway.Config, error) {
	config := gateway.Config{Network: g.network, CA: w.CA, Token: cmp.Or(old.config.Token, rand.Text())}
	if old.config.Network == g.network {
		config.Ports = slices.Clone(old.config.Ports)
	}
	targets := w.Targets
	if !w.Complete {
		config.CA = cmp.Or(w.CA, old.config.CA)
		targets = append(config.Targets(), targets...)
	}
	if !old.running {
		config.Ports = slices.DeleteFunc(config.Ports, taken)
	}
	// The addresses are from the controllers, and must not lead anywhere else.
	foreign := func(t gateway.Target) bool { return !g.network.Prefix.Contains(t.Address.Addr()) }
	return config.With(slices.DeleteFunc(slices.Clone(targets), foreign), taken)
}

func (g *Gateway) replace(ctx context.Context, c *Cloud, config gateway.Config) error {
	program, err := g.Program()
	if err != nil {
		return err
	}
	setup := gateway.Setup{Config: config}
	if config.CA != "" {
		authority, err := c.authority(ctx, g.stack)
		if err != nil {
			return err
		}
		names := []string{gateway.Loopback.String(), "localhost"}
		profile := pki.Profile{CommonName: names[0], Addresses: names, Server: true, Validity: gatewayValidity}
		if setup.Certificate, err = authority.Issue(profile, time.Now()); err != nil {
			return err
		}
	}
	label, _ := json.Marshal(config) // encoding these types cannot fail
	file, _ := json.Marshal(setup)
	return c.replaceProxy(ctx, g.Images, proxySpec{
		name: api.ResourceName(g.stack, roleGateway), role: roleGateway, stack: g.stack, config: label,
		entrypoint: []string{supervisorProgram, roleGateway},
		addresses:  map[string]netip.Addr{g.stack: g.network.Gateway()},
		ports:      config.Ports,
		files: []images.File{
			{Name: supervisorProgram, Mode: 0o755, Data: program},
			{Name: gateway.SetupFile, Mode: 0o600, Data: file},
		},
	})
}

// use finds out by trying where the gateway answers. That is the loopback, unless the engine is on another machine.
// Then this machine needs a route to the stack's network.
func (g *Gateway) use(ctx context.Context, config gateway.Config) error {
	tunnel := config.Ports[0]
	try := func(at netip.AddrPort, limit time.Duration) error {
		limited, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		conn, err := dial.Through(limited, at, config.Token, config.Inside(tunnel))
		if err == nil {
			_ = conn.Close()
		}
		return err
	}
	waiting, cancel := context.WithTimeout(ctx, publishTimeout)
	defer cancel()
	for attempt := 1; ; attempt++ {
		err := try(tunnel.Outside(), publishTimeout)
		if err == nil {
			g.config = &config
			dial.SetRoute(config.Route())
			return nil
		}
		if g.Direct() && attempt%10 == 0 && try(config.Inside(tunnel), time.Second) == nil {
			return nil
		}
		if backoff.Sleep(waiting, publishPoll) != nil {
			return fmt.Errorf("this machine reaches neither the network of stack %q nor its gateway (%w); "+
				"Docker must publish ports on this machine, and `docker logs %s` may say more",
				g.stack, err, api.ResourceName(g.stack, roleGateway))
		}
	}
}
