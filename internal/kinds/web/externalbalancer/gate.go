package externalbalancer

import (
	"time"

	"devctl/internal/proxy/haproxy"
)

const (
	// steadyTime covers the first checks of a proxy. Until then, it takes all instances for up.
	steadyTime = 3 * time.Second
	// joinTimeout keeps a broken service from taking a server away from all other services.
	joinTimeout = time.Minute
	// sureLooks is how many observations in a row must agree before a server that is cut off leaves or returns.
	sureLooks = 2
)

// observation is what a server knows when it decides about its health port.
type observation struct {
	time       time.Time
	serving    bool // its health port passes
	cutOff     bool // it reaches no other server
	covered    bool // another server serves, and is not cut off
	reachesAll bool // each service has an instance that its proxy reaches
}

// gate decides whether a health port should pass. It only fails while another server covers for this one.
type gate struct {
	waiting     time.Time // since when the server waits to join
	reaching    time.Time // since when it reaches all services
	disagreeing int       // observations in a row that ask for a change while it is cut off
}

// passes takes the next observation.
func (g *gate) passes(o observation) bool {
	switch {
	case o.cutOff:
		return g.passesCutOff(o)
	case o.serving, !o.covered:
		*g = gate{}
		return true
	}
	return g.isReady(o)
}

// passesCutOff decides for a server that reaches neither the instances of the others nor a primary.
func (g *gate) passesCutOff(o observation) bool {
	want := !o.covered
	disagreeing := g.disagreeing + 1
	*g = gate{}
	if want == o.serving || disagreeing == sureLooks {
		return want
	}

	g.disagreeing = disagreeing
	return o.serving
}

// isReady reports whether a server can join the others. After a boot, its routes may be from before.
func (g *gate) isReady(o observation) bool {
	g.disagreeing = 0
	if g.waiting.IsZero() {
		g.waiting = o.time
	}
	if g.reaching.IsZero() || !o.reachesAll {
		g.reaching = o.time
	}
	return o.time.Sub(g.reaching) >= steadyTime || o.time.Sub(g.waiting) >= joinTimeout
}

// reachesAll reports whether each service has an instance that passes the proxy's check.
func reachesAll(stats haproxy.SiteStats) bool {
	reached := map[string]bool{}
	for _, s := range stats.Servers {
		if s.Checked {
			reached[s.Service] = reached[s.Service] || !s.Down
		}
	}

	for _, up := range reached {
		if !up {
			return false
		}
	}
	return true
}
