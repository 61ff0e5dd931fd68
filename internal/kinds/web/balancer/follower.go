package balancer

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"devctl/api"
	"devctl/internal/proxy/endpoint"
	"devctl/internal/proxy/haproxy"
)

const (
	// maxSilence is how long the node records count after etcd has last sent any.
	maxSilence = 10 * time.Second
	// reloadTimeout is how long HAProxy has to load a new configuration. It ignores a reload while it is busy with another one.
	reloadTimeout = 10 * time.Second
)

// follow follows the node records while HAProxy is assigned to the node.
func (w *worker) follow(ctx context.Context) error {
	group, running := errgroup.WithContext(ctx)
	running, stop := context.WithCancel(running)
	startWatch := func(watch func() error) {
		group.Go(func() error {
			defer stop()
			err := watch()
			if ctx.Err() == nil && running.Err() != nil {
				return nil // the unit is no longer assigned
			}
			return err
		})
	}

	records := make(chan []api.NodeRecord)
	startWatch(func() error {
		return w.Records(running, func(nodes []api.NodeRecord) { send(running, records, nodes) })
	})

	placements := make(chan *api.Placement)
	startWatch(func() error {
		return w.Placement(running, func(p *api.Placement) { send(running, placements, p) })
	})

	group.Go(func() error {
		defer stop()
		f := follower{worker: w, writtenRival: "nothing yet", configCurrentAt: time.Now()}
		f.run(running, records, placements)
		return nil // if a watch has failed, it returns the reason
	})
	return group.Wait()
}

func send[T any](ctx context.Context, to chan<- T, value T) {
	select {
	case to <- value:
	case <-ctx.Done():
	}
}

// follower keeps the servers of a worker's HAProxy in line with what etcd says.
type follower struct {
	*worker

	// What etcd has sent.
	nodes     []api.NodeRecord // nil until it has answered
	nodesAt   time.Time
	placement *api.Placement // nil until it has answered

	// What follows from that.
	servers       []netip.AddrPort
	unsureServers []netip.AddrPort // those that no node reports as primaries
	otherHolder   string           // another node that reports that it has the endpoint's address
	observed      observation

	// What was done about it.
	writtenRival    string
	updateFailed    bool
	configCurrentAt time.Time // when HAProxy last had the configuration that is on the disk, or was asked to load it
}

// run returns when ctx ends, or when HAProxy is no longer assigned to the node.
func (f *follower) run(ctx context.Context, records <-chan []api.NodeRecord, placements <-chan *api.Placement) {
	tick := time.NewTicker(f.Pace())
	defer tick.Stop()

	for {
		updateDue := false
		select {
		case <-ctx.Done():
			return
		case f.nodes = <-records:
			f.nodesAt = time.Now()
		case f.placement = <-placements:
		case <-tick.C:
			updateDue = true // even if no record has changed: HAProxy may have restarted
		}

		previousServers := f.servers
		f.evaluateRecords()
		f.writeRival()
		if !f.balances() {
			return
		}

		f.observed.holds = holdsEndpoint(f.Assigned())
		f.report(f.observed)
		if !updateDue && slices.Equal(f.servers, previousServers) { // as after most heartbeats
			continue
		}

		f.updateServers(ctx)
		f.report(f.observed)
		tick.Reset(f.Pace())
		f.reloadIfBehind(ctx)
	}
}

// evaluateRecords finds the servers that HAProxy should have, and who holds the endpoint's address.
func (f *follower) evaluateRecords() {
	if f.placement == nil || f.nodes == nil {
		return
	}

	freshNodes := f.nodes
	if time.Since(f.nodesAt) > maxSilence {
		freshNodes = nil
	}
	f.servers, f.unsureServers = servers(*f.placement, freshNodes, f.servers)

	holding := holders(*f.placement, f.nodes)
	f.observed.unheld = len(holding) == 0
	f.otherHolder = other(holding, f.Name)
}

// writeRival tells the unit that moves the endpoint's address which other node may hold it.
func (f *follower) writeRival() {
	rival := endpoint.Rival(f.otherHolder, f.nodesAt)
	if rival == f.writtenRival {
		return
	}

	f.writtenRival = rival
	if err := endpoint.Report(api.EndpointHolderFile, rival); err != nil {
		f.Log.Error("cannot write who holds the endpoint", "error", err)
	}
}

// updateServers gives HAProxy its servers, and notes its state. It only logs the first of several failures in a row.
func (f *follower) updateServers(ctx context.Context) {
	lb, err := haproxy.Reconcile(ctx, haproxy.Socket, f.servers, f.unsureServers...)
	if err != nil {
		if !f.updateFailed && ctx.Err() == nil {
			f.Log.Warn("cannot update HAProxy's servers, retrying", "error", err)
		}
		f.updateFailed = true
		f.observed.lb = nil
		return
	}

	f.updateFailed = false
	f.observed.lb = &lb
}

// reloadIfBehind reloads an HAProxy that has run an outdated configuration for longer than reloadTimeout.
func (f *follower) reloadIfBehind(ctx context.Context) {
	if f.updateFailed || !behind(*f.observed.lb) {
		f.configCurrentAt = time.Now()
		return
	}
	if time.Since(f.configCurrentAt) <= reloadTimeout {
		return
	}

	f.configCurrentAt = time.Now()
	err := f.Reload(ctx, haproxy.UnitName)
	f.Log.Warn("HAProxy has missed its new configuration, reloading it", "error", err)
}
