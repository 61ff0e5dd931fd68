package balancer

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"devctl/internal/api"
	"devctl/internal/endpoint"
	"devctl/internal/haproxy"
	"devctl/internal/kinds/kind"
)

// attend keeps the servers of the node's HAProxy in line with the node records, and checks whether the node holds the
// virtual IP. A worker without HAProxy does not follow the records, because etcd would send them every second.
func attend(ctx context.Context, n kind.Node) error {
	tick := time.NewTicker(n.Pace())
	defer tick.Stop()
	w := worker{Node: n}
	for {
		tick.Reset(n.Pace())
		if w.balances() {
			if err := w.follow(ctx); err != nil {
				return err
			}
		}
		w.report(sight{holds: holdsEndpoint(n.Assigned())})
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-tick.C:
		}
	}
}

// worker is a node that may run HAProxy.
type worker struct {
	kind.Node
	last sight // what was reported
}

// sight is what a worker sees.
type sight struct {
	lb     *api.LoadBalancer // nil if HAProxy does not answer
	holds  bool              // this node has the endpoint's address
	unheld bool              // no node reports that it has it
}

func (w *worker) report(now sight) {
	w.Report(now.after(w.last))
	w.last = now
}

// after returns what to report after an earlier sight.
func (s sight) after(last sight) kind.Report {
	return kind.Report{
		Fill:  func(r *api.NodeRecord) { r.LoadBalancer, r.HoldsEndpoint = s.lb, s.holds },
		News:  s.holds != last.holds || (s.lb == nil) != (last.lb == nil) || s.lb != nil && *s.lb != *last.lb,
		Moves: s.lb != nil && s.lb.Up < s.lb.Backends || s.unheld && !s.holds,
	}
}

// balances reports whether HAProxy is assigned to the node.
func (w *worker) balances() bool { return slices.ContainsFunc(w.Assigned(), Runs) }

// follow follows the node records while HAProxy is assigned to the node.
func (w *worker) follow(ctx context.Context) error {
	g, gctx := errgroup.WithContext(ctx)
	gctx, done := context.WithCancel(gctx)
	records, placements := make(chan []api.NodeRecord), make(chan *api.Placement)
	follow := func(f func() error) {
		g.Go(func() error {
			defer done()
			err := f()
			if ctx.Err() == nil && gctx.Err() != nil {
				return nil // the unit is no longer assigned
			}
			return err
		})
	}
	follow(func() error {
		return w.Records(gctx, func(nodes []api.NodeRecord) { send(gctx, records, nodes) })
	})
	follow(func() error {
		return w.Placement(gctx, func(p *api.Placement) { send(gctx, placements, p) })
	})
	g.Go(func() error {
		defer done()
		tick := time.NewTicker(w.Pace())
		defer tick.Stop()
		var (
			nodes  []api.NodeRecord // nil until etcd has answered
			placed *api.Placement   // nil if the controllers write none
			asked  bool             // whether they do is known
			want   []netip.AddrPort
			now    sight
			holder string    // another node that reports that it has the address
			heard  time.Time // when etcd last sent records
		)
		var failing bool
		written := "nothing yet"
		for {
			// Do this even if no record has changed: HAProxy may have restarted.
			tick.Reset(w.Pace())
			select {
			case <-gctx.Done():
				return nil // the other goroutine returns the reason
			case nodes = <-records:
				heard = time.Now()
			case placed = <-placements:
				asked = true
			case <-tick.C:
			}
			if asked && nodes != nil {
				p := placed
				if p == nil {
					p = claimed(nodes)
				}
				want = servers(*p, nodes, want)
				holding := holders(*p, nodes)
				now.unheld = len(holding) == 0
				holder = other(holding, w.Name)
			}
			if rival := endpoint.Rival(holder, heard); rival != written {
				written = rival
				if err := endpoint.Report(api.EndpointHolderFile, rival); err != nil {
					w.Log.Error("cannot write who holds the endpoint", "error", err)
				}
			}
			if !w.balances() {
				return nil
			}
			now.holds = holdsEndpoint(w.Assigned())
			w.report(now)
			lb, err := haproxy.Reconcile(gctx, haproxy.Socket, want)
			now.lb = &lb
			if err != nil {
				now.lb = nil
				if !failing && gctx.Err() == nil {
					w.Log.Warn("cannot update HAProxy's servers, retrying", "error", err)
				}
			}
			failing = err != nil
			w.report(now)
		}
	})
	return g.Wait()
}

func send[T any](ctx context.Context, to chan<- T, value T) {
	select {
	case to <- value:
	case <-ctx.Done():
	}
}

// claimed returns the placement that the nodes claim. It is for older controllers. Etcd lets a node write only the record
// of its own name, so a worker cannot claim to have Redis.
func claimed(nodes []api.NodeRecord) *api.Placement {
	p := &api.Placement{}
	for _, n := range nodes {
		address, err := netip.ParseAddr(n.Address)
		switch {
		case strings.HasPrefix(n.Name, string(api.RoleWorker)+"-"):
			p.Balancers = append(p.Balancers, n.Name)
		case strings.HasPrefix(n.Name, string(api.RoleData)+"-") && err == nil && address.Is4():
			for _, r := range n.Redis {
				if r.Shard >= 1 && r.Shard <= api.MaxShards {
					at := netip.AddrPortFrom(address, uint16(api.RedisPort(r.Shard)))
					p.Redis = append(p.Redis, api.RedisPlace{Node: n.Name, Shard: r.Shard, Address: at})
				}
			}
		}
	}
	return p
}

// servers returns the members that their own nodes report as primaries with slots. Without any, it returns the known
// servers: an empty backend would only make things worse, and HAProxy itself checks which servers live.
func servers(p api.Placement, nodes []api.NodeRecord, known []netip.AddrPort) []netip.AddrPort {
	var out []netip.AddrPort
	for _, m := range p.Redis {
		leads := func(r api.RedisInstance) bool { return r.Shard == m.Shard && r.Role == "primary" && r.Slots > 0 }
		if slices.ContainsFunc(nodes, func(n api.NodeRecord) bool { return n.Name == m.Node && slices.ContainsFunc(n.Redis, leads) }) {
			out = append(out, m.Address)
		}
	}
	if len(out) == 0 {
		return known
	}
	return out
}

// holders returns the load balancers that report that they have the endpoint's address.
func holders(p api.Placement, nodes []api.NodeRecord) []string {
	var out []string
	for _, n := range nodes {
		if n.HoldsEndpoint && slices.Contains(p.Balancers, n.Name) {
			out = append(out, n.Name)
		}
	}
	return out
}

// other returns the first name that is not self, or "" if there is none.
func other(names []string, self string) string {
	for _, name := range names {
		if name != self {
			return name
		}
	}
	return ""
}

// holdsEndpoint reports whether this node has the endpoint's address. The address is on an interface, or the cloud that
// moves it has confirmed this node as its holder.
func holdsEndpoint(assigned []api.Assignment) bool {
	for _, a := range assigned {
		if a.Endpoint != "" && (hasAddress(a.Endpoint) || endpoint.Reported(api.EndpointFile) == a.Endpoint) {
			return true
		}
	}
	return false
}

func hasAddress(address string) bool {
	want := net.ParseIP(address)
	addresses, err := net.InterfaceAddrs()
	if err != nil || want == nil {
		return false
	}
	for _, a := range addresses {
		if ip, ok := a.(*net.IPNet); ok && ip.IP.Equal(want) {
			return true
		}
	}
	return false
}
