package agent

import (
	"cmp"
	"slices"
	"time"

	"devctl/units"
)

// postpone leaves those tasks to a later pass that would cut off requests now.
func (r *reconciler) postpone(tasks []task, live map[string]unitState, now time.Time) []task {
	tasks = r.awaitRoutes(tasks, live, now)
	tasks = r.spareLaunches(tasks, live, now)
	return r.orderProxies(tasks)
}

// orderProxies queues the job of a running proxy for databases last. If both proxies restart, systemd then keeps it
// running while the other one lets its clients finish. A new one stays first, because it takes over ports.
func (r *reconciler) orderProxies(tasks []task) []task {
	at := slices.IndexFunc(tasks, func(t task) bool { return t.Unit == units.DatabaseProxyName })
	if _, runs := r.owned[units.DatabaseProxyName]; at < 0 || !runs {
		return tasks
	}
	return slices.Concat(tasks[:at], tasks[at+1:], tasks[at:at+1])
}

// rerouteTime is how long an instance that has to stop waits for the proxy, which may be broken.
const rerouteTime = 15 * time.Second

// awaitRoutes keeps instances running until the node's proxy has loaded its new routes. The controllers only wait for the
// proxies of nodes that respond. A node that was lost learns of both changes at once, and its old routes may have no other instance.
func (r *reconciler) awaitRoutes(tasks []task, live map[string]unitState, now time.Time) []task {
	const proxy = units.ServicesProxyName
	wanted, assigned := r.want[proxy]
	loads := slices.Contains([]string{"activating", "reloading"}, active(live[proxy]))
	behind := assigned && (loads || wanted.Hash != r.owned[proxy].Hash)
	stopsInstance := func(t task) bool { return t.Kind == stop && r.awaitsClients(t.Unit) }
	if !behind || !slices.ContainsFunc(tasks, stopsInstance) {
		r.rerouting = time.Time{}
		return tasks
	}
	r.rerouting = cmp.Or(r.rerouting, now)
	if now.Sub(r.rerouting) >= rerouteTime {
		return tasks
	}
	return slices.DeleteFunc(tasks, stopsInstance)
}

// awaitsClients reports whether a unit is an instance that lets its requests finish before it stops. A singleton does not.
func (r *reconciler) awaitsClients(unit string) bool {
	return units.IsFromCompose(unit) && !r.owned[unit].Singleton
}

// launchTime is how long an instance may start without being interrupted.
const launchTime = 15 * time.Second

// spareLaunches leaves the tasks of instances that have just begun to start to a later pass. Such an instance may already have
// clients, but systemd skips the stop commands of a unit that is not active yet. It would cut their requests off.
//
// It also spares the proxies, which can miss a signal while they start, and then only end at their timeout.
// Other installations wait with that of the services, because instances need its new routes.
func (r *reconciler) spareLaunches(tasks []task, live map[string]unitState, now time.Time) []task {
	launches := map[string]time.Time{}
	for unit, state := range live {
		hasClients := r.awaitsClients(unit) || unit == units.ServicesProxyName || unit == units.DatabaseProxyName
		if hasClients && (state.Sub == "start" || state.Sub == "start-post") {
			launches[unit] = cmp.Or(r.launches[unit], now)
		}
	}
	r.launches = launches
	waits := func(t task) bool {
		since, starts := launches[t.Unit]
		return starts && now.Sub(since) < launchTime
	}
	proxyWaits := slices.ContainsFunc(tasks, func(t task) bool { return t.Unit == units.ServicesProxyName && waits(t) })
	return slices.DeleteFunc(tasks, func(t task) bool { return waits(t) || proxyWaits && t.Kind == install })
}
