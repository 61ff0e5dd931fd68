package routes

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/services/holds"
	"devctl/internal/proxy/haproxy"
)

// Databases is what nodes do for the connections to databases: they hold them during a move, and close those to a lost
// primary.
var Databases = kind.Kind{
	Agent: kind.Agent{Roles: []api.Role{api.RoleWorker, api.RoleData}, Run: watchConnections, Routes: holdRoutes},
}

const (
	followPause = time.Second // between two looks for another primary
	retireEvery = time.Minute
	// reportedFailure is more than a reload takes, during which the proxy does not answer.
	reportedFailure = 10
	proxyPause      = 20 * time.Millisecond // between two questions while clients wait
)

// watchConnections closes the connections that have lost their purpose, until ctx ends. It needs no controller.
func watchConnections(ctx context.Context, n kind.Node) error {
	w := connectionWatch{followed: map[followed]string{}, retirements: map[haproxy.Proxy]*haproxy.Retirement{}}
	failures := 0 // in a row
	for range backoff.Ticks(ctx, followPause) {
		proxies := runningProxies()
		err := errors.Join(w.followAll(ctx, proxies), w.retire(ctx, proxies, time.Now()))

		failures++
		if err == nil {
			failures = 0
		}
		if failures >= reportedFailure {
			n.Log.Warn("cannot look for outdated connections of the proxy, retrying", "error", err)
		}
	}
	return context.Cause(ctx)
}

type connectionWatch struct {
	followed    map[followed]string // the primaries
	retirements map[haproxy.Proxy]*haproxy.Retirement
	retired     time.Time
}

// followed is a database in a proxy.
type followed struct {
	proxy haproxy.Proxy
	port  int
}

func (w *connectionWatch) followAll(ctx context.Context, proxies []running) (err error) {
	for _, p := range proxies {
		for _, db := range p.Databases {
			err = errors.Join(err, w.follow(ctx, p, db))
		}
	}
	return err
}

// follow closes the connections to other members once a database has another primary.
func (w *connectionWatch) follow(ctx context.Context, p running, db haproxy.Database) error {
	primary, err := db.Primary(ctx, p.Socket())
	if err != nil {
		return fmt.Errorf("ask the proxy for a primary: %w", err)
	}

	notStored := db.Remember(p.Socket(), primary)
	key := followed{p.Proxy, db.Port}
	if primary == "" || primary == w.followed[key] {
		return notStored
	}

	if err := db.FollowPrimary(ctx, p.Socket(), primary, p.former()...); err != nil {
		return fmt.Errorf("close the connections to a former primary: %w", err)
	}
	w.followed[key] = primary
	return notStored
}

// retire ends the old processes that have had their time. Since an upgrade, those of one proxy may have connections to
// the databases of the other.
func (w *connectionWatch) retire(ctx context.Context, proxies []running, now time.Time) (err error) {
	if now.Sub(w.retired) < retireEvery {
		return nil
	}
	w.retired = now

	var databases []haproxy.Database
	for _, p := range proxies {
		databases = append(databases, p.Databases...)
	}
	for _, p := range proxies {
		if w.retirements[p.Proxy] == nil {
			w.retirements[p.Proxy] = &haproxy.Retirement{}
		}
		err = errors.Join(err, w.retirements[p.Proxy].Step(ctx, p.Socket(), databases, now))
	}
	return err
}

// holder carries out the orders of controllers.
type holder struct {
	mu    sync.Mutex
	holds map[int]haproxy.Hold // by port
}

func holdRoutes(kind.Node) map[string]http.Handler {
	h := &holder{holds: map[int]haproxy.Hold{}}
	return kind.OrderRoute(holds.Path, h.obey)
}

func (h *holder) obey(ctx context.Context, o holds.Order) error {
	hold := haproxy.Hold{Port: o.Port, Stage: haproxy.All, Until: time.Now().Add(holds.Lifetime)}
	switch o.Step {
	case holds.Drain:
		hold.Stage = haproxy.Visitors
		if err := h.set(ctx, hold); err != nil {
			return err
		}
		return awaitRequests(ctx, o.Port)
	case holds.Close:
		return h.set(ctx, hold)
	case holds.Release:
		return errors.Join(prefer(ctx, o), h.set(ctx, haproxy.Hold{Port: o.Port}))
	}
	return fmt.Errorf("unknown step %.40q", o.Step)
}

// set replaces the hold of a database in all proxies. One that fails does not delay the other.
func (h *holder) set(ctx context.Context, hold haproxy.Hold) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.holds[hold.Port] = hold
	maps.DeleteFunc(h.holds, func(_ int, one haproxy.Hold) bool { return time.Now().After(one.Until) })

	current := slices.Collect(maps.Values(h.holds))
	var all errgroup.Group
	for _, p := range runningProxies() {
		all.Go(func() error { return setHolds(ctx, p.Socket(), current) })
	}
	return all.Wait()
}

// setHolds tries until ctx ends, because a proxy does not answer during a reload.
func setHolds(ctx context.Context, sock string, current []haproxy.Hold) error {
	for {
		err := haproxy.SetHolds(ctx, sock, current)
		if err == nil || backoff.Sleep(ctx, proxyPause) != nil {
			return err
		}
	}
}

// awaitRequests waits for a limited time until the services that use a database have answered their short requests.
func awaitRequests(ctx context.Context, port int) error {
	p := servicesProxy.read()
	for begun := time.Now(); time.Since(begun) < holds.DrainTime; {
		busy, err := haproxy.HasRequests(ctx, api.ServicesProxySocket, p.Users[port], holds.DrainTime)
		if err == nil && !busy {
			break
		}
		if err := backoff.Sleep(ctx, proxyPause); err != nil {
			return fmt.Errorf("wait for running requests: %w", err)
		}
	}
	return nil
}

// prefer spares the clients of a database the wait for the proxy's next check.
func prefer(ctx context.Context, o holds.Order) (err error) {
	for _, p := range runningProxies() {
		if db, found := lists.Find(p.Databases, func(db haproxy.Database) bool { return db.Port == o.Port }); found {
			err = errors.Join(err, db.Prefer(ctx, p.Socket(), o.Primary))
		}
	}
	return err
}
