package etcdmember

import (
	"log/slog"
	"net/netip"
	"testing"
	"time"
)

// TestGateCharge checks that a node may send a burst and then its rate, over any number of connections. Other nodes'
// traffic does not count.
func TestGateCharge(t *testing.T) {
	t.Parallel()
	node, other, main := netip.MustParseAddr("198.18.0.101"), netip.MustParseAddr("198.18.0.102"), netip.MustParseAddr("198.18.0.11")
	g := &Gate{Mains: []netip.Addr{main}, Log: slog.New(slog.DiscardHandler)}
	const burst = int(gateRate * gateBurst / time.Second)
	start := time.Now()
	for i, step := range []struct {
		at   time.Duration
		from netip.Addr
		n    int
		want time.Duration
	}{
		{0, node, burst, 0},
		{0, node, gateRate, time.Second},
		{0, other, burst, 0},
		{0, main, burst * gateMain, 0},
		{0, main, gateRate, time.Second / gateMain},
		{time.Second, node, gateRate, time.Second},
		{2 * time.Second, node, gateRate / 2, time.Second / 2},
		{2*time.Second + 3*gateBurst, node, burst, 0},
		{2*time.Second + 3*gateBurst, node, gateRate, time.Second},
	} {
		now := start.Add(step.at)
		c := g.enter(step.from, now)
		if got := g.charge(c, &budget{rate: gateOwn, spent: now.Add(gateBurst)}, step.n, now); got != step.want {
			t.Errorf("step %d: %d bytes over a new connection wait %v, want %v", i, step.n, got, step.want)
		}
		g.leave(c)
	}
}

// TestGateLetsHeartbeatsPass sends a heartbeat over a quiet connection while another one of the same node sends as much
// as it can.
func TestGateLetsHeartbeatsPass(t *testing.T) {
	t.Parallel()
	g := &Gate{Log: slog.New(slog.DiscardHandler)}
	start := time.Now()
	c := g.enter(netip.MustParseAddr("198.18.0.101"), start)
	flood, agent := budget{rate: gateOwn, spent: start}, budget{rate: gateOwn, spent: start}
	for beat := range 100 {
		now := start.Add(time.Duration(beat) * 3 * time.Second)
		for g.charge(c, &flood, gatePiece, now) < 3*time.Second {
		}
		if wait := g.charge(c, &agent, 3*gateOwn, now); wait > 0 {
			t.Fatalf("beat %d waits %v", beat, wait)
		}
	}
}

// TestGateManyConnections checks that a node with all its connections sends no more than one with a few.
func TestGateManyConnections(t *testing.T) {
	t.Parallel()
	g, now := &Gate{Log: slog.New(slog.DiscardHandler)}, time.Now()
	var c *client
	for range gateConnections {
		c = g.enter(netip.MustParseAddr("198.18.0.101"), now)
	}
	sent := 0
	for range gateConnections {
		for own := (budget{}); g.charge(c, &own, 10, now) == 0; {
			sent += 10
		}
	}
	if most := (gateRate + gateFullRate*gateOwn) * int(gateBurst/time.Second); sent > most {
		t.Errorf("it has sent %d bytes at once, want at most %d", sent, most)
	}
}

func TestGateConnections(t *testing.T) {
	t.Parallel()
	g := &Gate{}
	node, other := netip.MustParseAddr("198.18.0.101"), netip.MustParseAddr("198.18.0.102")
	now := time.Now()
	var first *client
	for i := range gateConnections {
		c := g.enter(node, now)
		if c == nil {
			t.Fatalf("connection %d is refused", i+1)
		}
		first = c
	}
	if g.enter(node, now) != nil {
		t.Error("one connection too many is taken")
	}
	if g.enter(other, now) == nil {
		t.Error("another node is refused")
	}
	g.leave(first)
	if g.enter(node, now) == nil {
		t.Error("the node is refused although one connection has ended")
	}
}
