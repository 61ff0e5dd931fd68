package etcdmember

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"devctl/api"
	"devctl/internal/base/backoff"
)

const (
	// gateRate is how many bytes per second one node may send to this member. A heartbeat is a few KB every 3 s, to any
	// member. A small write takes about 50 bytes.
	gateRate = 8 << 10
	// gateOwn is how many bytes per second a connection may send in addition. So the node's other traffic does not
	// delay a heartbeat.
	gateOwn = gateRate / 8
	// gateBurst is how long a node must be quiet to send a full burst. The burst has as many bytes as the rate allows in
	// that time.
	gateBurst = 5 * time.Second
	// gateFullRate is how many connections of a node each get gateOwn. More connections share that total.
	gateFullRate = 8
	// gateConnections is how many connections one node may have: one for each singleton, and some for its agent and for reconnects.
	gateConnections = api.MaxSingletons + 8
	// gatePiece is how many bytes of one connection pass before the next one of the same node has its turn.
	gatePiece = 1 << 10
	// gateMain is how many times higher the limits of a main node are. Its controller does not only write the node's own
	// key.
	gateMain = 32
	// gateDial is the time limit for connecting to the member, which is on this machine.
	gateDial = time.Second
)

// Gate passes connections of etcd's clients on to the member on this machine, and limits how much each node may send.
// etcd has no such limit. Without one, a node could fill the database or keep etcd busy just by writing its own key.
//
// The gate sees only encrypted bytes. etcd checks certificates and permissions.
type Gate struct {
	Member string       // host:port of the member
	Mains  []netip.Addr // of main nodes, whose limits are higher
	Log    *slog.Logger

	guests  sync.Map // open connections (*net.TCPConn) that are not from main nodes
	mu      sync.Mutex
	clients map[netip.Addr]*client
}

// HangUp ends all connections, except those of main nodes. Clients connect again at once.
//
// etcd checks only at the start of a watch whether a client may see a key. So a client whose user is gone would see changes for as
// long as its connection lasts.
func (g *Gate) HangUp() {
	g.guests.Range(func(conn, _ any) bool {
		_ = conn.(*net.TCPConn).Close() // pass ends then
		return true
	})
}

// Serve accepts connections until ctx ends, and closes l.
func (g *Gate) Serve(ctx context.Context, l net.Listener) error {
	var all sync.WaitGroup
	defer all.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	context.AfterFunc(ctx, func() { _ = l.Close() })
	retry := backoff.Backoff{Min: 10 * time.Millisecond, Max: time.Second}
	for {
		conn, err := l.Accept()
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case errors.Is(err, net.ErrClosed):
			return fmt.Errorf("accept clients of etcd: %w", err)
		case err != nil: // too many open files, or the client is already gone
			g.Log.Warn("cannot accept a client of etcd, retrying", "error", err)
			_ = retry.Wait(ctx) // the loop ends when ctx does
			continue
		}
		retry.Reset()
		all.Go(func() { g.pass(ctx, conn.(*net.TCPConn)) })
	}
}

// pass copies data both ways until one side closes.
func (g *Gate) pass(ctx context.Context, from *net.TCPConn) {
	defer from.Close()
	_ = from.SetLinger(0) // a rejected client notices it at once, and tries another member
	c := g.enter(from.RemoteAddr().(*net.TCPAddr).AddrPort().Addr().Unmap(), time.Now())
	if c == nil {
		return
	}
	defer g.leave(c)
	if c.share == 1 {
		g.guests.Store(from, nil)
		defer g.guests.Delete(from)
	}
	dialer := net.Dialer{Timeout: gateDial}
	to, err := dialer.DialContext(ctx, "tcp", g.Member)
	if err != nil {
		return // etcd does not run: its own unit says why
	}
	_ = from.SetLinger(-1)
	hangUp := func() { _, _ = from.Close(), to.Close() }
	defer context.AfterFunc(ctx, hangUp)()
	var back sync.WaitGroup
	defer back.Wait()
	back.Go(func() {
		defer hangUp()
		_, _ = io.Copy(from, to)
	})
	defer hangUp()
	own := budget{spent: time.Now().Add(gateBurst)} // a new connection gets no extra burst
	piece := make([]byte, gatePiece*c.share)
	for {
		n, err := from.Read(piece)
		if wait := g.charge(c, &own, n, time.Now()); wait > 0 {
			_ = backoff.Sleep(ctx, wait) // the connection closes when ctx ends
		}
		if _, failed := to.Write(piece[:n]); err != nil || failed != nil {
			return
		}
	}
}

// budget limits what may be sent over time.
type budget struct {
	rate  int       // bytes a second
	spent time.Time // the time up to which the rate is used up
}

// spend returns the budget after n more bytes, and how long they have to wait.
func (b budget) spend(n int, now time.Time) (left budget, wait time.Duration) {
	if b.spent.Before(now) {
		b.spent = now
	}
	b.spent = b.spent.Add(time.Duration(n) * time.Second / time.Duration(b.rate))
	return b, max(0, b.spent.Sub(now)-gateBurst)
}

// client is a node that connections come from.
type client struct {
	budget
	address     netip.Addr
	share       int // by how much its limits are multiplied
	connections int
	slow        bool // its slowdown was logged
}

// enter counts a new connection. It returns nil if the node has too many.
func (g *Gate) enter(address netip.Addr, now time.Time) *client {
	g.mu.Lock()
	defer g.mu.Unlock()
	// A node is remembered until it may send a whole burst again.
	maps.DeleteFunc(g.clients, func(_ netip.Addr, c *client) bool { return c.connections == 0 && c.spent.Before(now) })
	c := g.clients[address]
	if c == nil {
		c = &client{address: address, share: 1}
		if slices.Contains(g.Mains, address) {
			c.share = gateMain
		}
		c.rate = gateRate * c.share
		if g.clients == nil {
			g.clients = map[netip.Addr]*client{}
		}
		g.clients[address] = c
	}
	if c.connections >= gateConnections*c.share {
		return nil
	}
	c.connections++
	return c
}

func (g *Gate) leave(c *client) {
	g.mu.Lock()
	defer g.mu.Unlock()
	c.connections--
}

// charge counts n bytes of one connection, and returns how long they have to wait. It uses the connection's own budget
// first.
func (g *Gate) charge(c *client, own *budget, n int, now time.Time) time.Duration {
	g.mu.Lock()
	defer g.mu.Unlock()
	own.rate = gateOwn * c.share * gateFullRate / max(gateFullRate, c.connections/c.share)
	if left, wait := own.spend(n, now); wait == 0 {
		*own = left
		return 0
	}
	c.slow = c.slow && c.spent.After(now)
	left, wait := c.spend(n, now)
	c.budget = left
	if wait > 0 && !c.slow {
		c.slow = true
		g.Log.Warn("a node sends too much to etcd, throttling it", "address", c.address, "bytesPerSecond", c.rate)
	}
	return wait
}
