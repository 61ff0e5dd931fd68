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

	"devctl/api"
	"devctl/internal/base/backoff"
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
	var config string
	var databases []haproxy.Database
	var retirement haproxy.Retirement
	var retired time.Time
	followed := map[int]string{} // primaries by port
	failures := 0                // in a row
	for range backoff.Ticks(ctx, followPause) {
		if text := runningConfig(); text != config {
			config = text
			databases = haproxy.Databases(config)
		}
		var err error
		for _, db := range databases {
			err = errors.Join(err, follow(ctx, db, followed))
		}
		if config != "" && time.Since(retired) >= retireEvery {
			retired = time.Now()
			err = errors.Join(err, retirement.Step(ctx, api.ServicesProxySocket, config, retired))
		}
		failures++
		if err == nil {
			failures = 0
		}
		if failures == reportedFailure {
			n.Log.Warn("cannot look for outdated connections of the proxy, retrying", "error", err)
		}
	}
	return context.Cause(ctx)
}

// follow closes the connections to other members once a database has another primary.
func follow(ctx context.Context, db haproxy.Database, followed map[int]string) error {
	primary, err := db.Primary(ctx, api.ServicesProxySocket)
	if err != nil || primary == "" || primary == followed[db.Port] {
		return err
	}
	if err := db.FollowPrimary(ctx, api.ServicesProxySocket, primary); err != nil {
		return fmt.Errorf("close the connections to a former primary: %w", err)
	}
	followed[db.Port] = primary
	return nil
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

// set replaces the hold of a database. It tries until ctx ends, because the proxy does not answer during a reload.
func (h *holder) set(ctx context.Context, hold haproxy.Hold) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.holds[hold.Port] = hold
	maps.DeleteFunc(h.holds, func(_ int, one haproxy.Hold) bool { return time.Now().After(one.Until) })
	for {
		err := haproxy.SetHolds(ctx, api.ServicesProxySocket, haproxy.HoldsFile, slices.Collect(maps.Values(h.holds)))
		if err == nil || backoff.Sleep(ctx, proxyPause) != nil {
			return err
		}
	}
}

// awaitRequests waits for a limited time until the services that use a database have answered their short requests.
func awaitRequests(ctx context.Context, port int) error {
	config := runningConfig()
	for begun := time.Now(); time.Since(begun) < holds.DrainTime; {
		busy, err := haproxy.HasRequests(ctx, api.ServicesProxySocket, config, port, holds.DrainTime)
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
func prefer(ctx context.Context, o holds.Order) error {
	for _, db := range haproxy.Databases(runningConfig()) {
		if db.Port == o.Port {
			return db.Prefer(ctx, api.ServicesProxySocket, o.Primary)
		}
	}
	return nil
}
