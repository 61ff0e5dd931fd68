package externalbalancer

import (
	"context"
	"os"
	"time"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/kinds/kind"
	"devctl/internal/proxy/haproxy"
)

const (
	lookPause = time.Second
	// steadyTime covers the first checks of a proxy. Until then, it takes all instances for up.
	steadyTime = 3 * time.Second
	// joinPatience keeps a broken service from taking the server away from all others.
	joinPatience = time.Minute
)

// proxy is the HAProxy in front of a node's services.
type proxy struct{ sock, configFile string }

var thisProxy = proxy{sock: api.ServicesProxySocket, configFile: haproxy.ServicesConfig}

func (p proxy) health() haproxy.Health { return haproxy.Health(p.sock) }

func (p proxy) config() string {
	text, _ := os.ReadFile(p.configFile) // a node without services has none
	return string(text)
}

func runAgent(ctx context.Context, n kind.Node) error {
	for n.Platform.Facts().Installed && ctx.Err() == nil {
		thisProxy.join(ctx, n)
		awaitCutOff(ctx, n, true)
		if ctx.Err() != nil {
			break
		}
		n.Log.Warn("this server reaches no other, so its health port fails")
		if err := thisProxy.health().Withdraw(ctx); err != nil {
			n.Log.Warn("cannot fail the health port, retrying", "error", err)
			continue
		}
		awaitCutOff(ctx, n, false)
	}
	<-ctx.Done()
	return context.Cause(ctx)
}

// join lets the health port pass once the server can serve. That lasts without an agent, too.
func (p proxy) join(ctx context.Context, n kind.Node) {
	var watch startWatch
	for range backoff.Ticks(ctx, lookPause) {
		if !haproxy.HasHealthPort(p.config()) {
			continue
		}
		state, err := p.health().State(ctx)
		if state == haproxy.Serving {
			return
		}
		if err != nil || state == haproxy.Leaving { // its unit shows if it does not run
			continue
		}
		stats, err := haproxy.AskSiteStats(ctx, p.sock)
		if err != nil || !watch.ready(stats, time.Now()) {
			continue
		}
		if err := p.health().Pass(ctx, n.Name); err != nil {
			n.Log.Warn("cannot open the health port, retrying", "error", err)
		}
	}
}

// startWatch decides when a proxy can serve. After a boot, its routes may be from before.
type startWatch struct {
	began   time.Time
	reaches time.Time // since when it reaches all services
}

func (w *startWatch) ready(stats haproxy.SiteStats, now time.Time) bool {
	if w.began.IsZero() {
		w.began = now
	}
	if w.reaches.IsZero() || !reachesAll(stats) {
		w.reaches = now
	}
	return now.Sub(w.reaches) >= steadyTime || now.Sub(w.began) >= joinPatience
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
