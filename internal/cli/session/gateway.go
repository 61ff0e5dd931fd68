package session

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"sync"

	"devctl/api"
	"devctl/internal/ops/compose"
	"devctl/internal/proxy/gateway"
	"devctl/stacks"
)

// Gateway publishes the ports and hosts of a local stack on this machine's loopback, as far as that is needed.
type Gateway interface {
	// Direct reports whether this machine reaches the stack's own addresses.
	Direct() bool
	Publish(context.Context, gateway.Wants) error
}

// publisher is a local stack that publishes the ports and hosts in its answers. So each address that a command prints
// works, whoever has created it.
type publisher struct {
	Cluster
	session *Session
	out     *stacks.Outputs
	gateway Gateway

	mu     sync.Mutex
	warned bool
}

// throughGateway prepares the way to the controllers of a stack.
func (s *Session) throughGateway(c Cluster, out *stacks.Outputs) (Cluster, error) {
	g, err := s.Gateway(s.Hard, out)
	if err != nil || g == nil {
		return c, err
	}
	return &publisher{Cluster: c, session: s, out: out, gateway: g}, nil
}

func (p *publisher) wants() gateway.Wants {
	var w gateway.Wants
	w.Endpoint, _ = netip.ParseAddr(p.out.Endpoint.Address) // the gateway was found with it
	if p.out.Endpoint.TLS != "" {
		w.CA = p.out.CACert
	}
	return w
}

// publish only warns, because devctl itself needs no published ports.
func (p *publisher) publish(w gateway.Wants) {
	if p.session.publishLater {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.warn(p.gateway.Publish(p.session.Hard, w))
}

func (p *publisher) warn(err error) {
	if err != nil && !p.warned {
		p.warned = true
		p.session.Say("%s%s.", p.session.ErrStyle().Warn("warning: "), err)
	}
}

func (p *publisher) Status(ctx context.Context) (api.Status, error) {
	st, err := p.Cluster.Status(ctx)
	if err == nil {
		w := p.wants()
		w.AddStatus(st)
		p.publish(w)
	}
	return st, err
}

func (p *publisher) RedisServers(ctx context.Context, name string) ([]api.RedisServerStatus, error) {
	servers, err := p.Cluster.RedisServers(ctx, name)
	w := p.wants()
	for _, server := range servers {
		w.AddServer(server.Port)
	}
	p.publish(w)
	return servers, err
}

func (p *publisher) Postgres(ctx context.Context, name string) (api.PostgresAccess, error) {
	server, err := p.Cluster.Postgres(ctx, name)
	w := p.wants()
	w.AddServer(server.Port)
	p.publish(w)
	return server, err
}

// PublishLater keeps the controllers' answers from being published one by one, so that the gateway restarts only once.
// The command must call PublishAll at its end.
func (s *Session) PublishLater() { s.publishLater = true }

// PublishAll publishes all ports and hosts in the status of a local stack. If the stack is healthy, it closes all others.
func (s *Session) PublishAll(ctx context.Context, spec *stacks.Spec, out *stacks.Outputs, st api.Status) error {
	return s.withPublisher(out, func(p *publisher) error {
		w := p.wants()
		w.AddStatus(st)
		w.Complete = st.Healthy
		if p.gateway.Direct() { // the stack's own address works in any case
			p.warn(p.gateway.Publish(ctx, w))
			return nil
		}
		p.addOutputs(&w, spec)
		servers, err := p.Cluster.RedisServers(ctx, "")
		if err != nil {
			return err
		}
		for _, server := range servers {
			w.AddServer(server.Port)
		}
		return p.gateway.Publish(ctx, w)
	})
}

// PublishOutputs makes the addresses in a stack's outputs reachable. It needs no answer from the controllers.
func (s *Session) PublishOutputs(ctx context.Context, spec *stacks.Spec, out *stacks.Outputs) error {
	return s.withPublisher(out, func(p *publisher) error {
		if p.gateway.Direct() {
			return nil
		}
		w := p.wants()
		p.addOutputs(&w, spec)
		return p.gateway.Publish(ctx, w)
	})
}

func (p *publisher) addOutputs(w *gateway.Wants, spec *stacks.Spec) {
	w.AddStatus(api.Status{Endpoint: api.EndpointStatus{Port: p.out.Endpoint.Port, StatsURL: p.out.StatsURL}})
	pages := compose.WithPorts(*spec, p.session.Environ()).OptionalPorts()
	for _, port := range slices.Sorted(maps.Keys(pages)) {
		w.AddPort(port, gateway.TCP)
	}
	for _, address := range p.out.Controllers {
		w.AddAddress(address, gateway.TCP)
	}
}

// withPublisher does nothing for a stack on a cloud.
func (s *Session) withPublisher(out *stacks.Outputs, use func(*publisher) error) error {
	c, err := s.Dial(out)
	if err != nil {
		return err
	}
	defer c.Close()
	if p, local := c.(*publisher); local {
		return use(p)
	}
	return nil
}
