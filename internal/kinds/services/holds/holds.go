// Package holds lets the clients of a database wait at all proxies while its primary changes.
package holds

import (
	"context"
	"sync"
	"time"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/kinds/kind"
	"devctl/units"
)

// Path is where an agent takes an Order.
const Path = "/v1/holds"

// Step is what an Order asks for.
type Step string

const (
	// Drain holds new visitors of the services that use the database. The answer comes when their requests have ended.
	Drain Step = "drain"
	// Close also holds the requests of other services, and new connections to the database.
	Close Step = "close"
	// Release lets all continue.
	Release Step = "release"
)

// Order is a step for the database with this port at the endpoint.
type Order struct {
	Port    int    `json:"port"`
	Step    Step   `json:"step"`
	Primary string `json:"primary,omitempty"` // its node, if a release knows it
}

const (
	// Lifetime is how long a node holds clients without another order. The controller may be lost at any time.
	Lifetime = 10 * time.Second
	// DrainTime is how long running requests may take. Older ones, such as WebSockets, are not waited for.
	DrainTime = 3 * time.Second

	renewPause   = 3 * time.Second
	agentTimeout = 2 * time.Second
)

// Proxies are those of all nodes, for one database.
type Proxies struct {
	kind.Controller
	nodes []api.NodeRecord
	port  int
}

// Of returns the proxies for the database with this port.
func Of(c kind.Controller, now kind.State, port int) Proxies {
	p := Proxies{Controller: c, port: port}
	for _, a := range now.Assignments {
		if n, live := now.Node(a.Node); live && a.Unit == units.ServicesProxyName {
			p.nodes = append(p.nodes, n)
		}
	}
	return p
}

// During holds the clients while change runs. change returns the node of the primary, if it knows that.
func (p Proxies) During(ctx context.Context, change func() (primary string, err error)) error {
	begun := time.Now()
	p.Hold(ctx)
	drained := time.Since(begun)

	var primary string
	changed := make(chan struct{})
	var renewing sync.WaitGroup
	for _, n := range p.nodes { // a silent node must not delay the release of the others
		renewing.Go(func() {
			for {
				select {
				case <-time.After(renewPause):
					p.tell(ctx, n, Order{Step: Close})
				case <-changed:
					p.tell(context.WithoutCancel(ctx), n, Order{Step: Release, Primary: primary})
					return
				}
			}
		})
	}

	primary, err := change()
	close(changed)
	p.Log.Info("releasing the clients of a database", "port", p.port, "held", time.Since(begun), "drain", drained)
	renewing.Wait()
	return err
}

// Hold lets running requests end, and holds all new clients for the Lifetime.
func (p Proxies) Hold(ctx context.Context) {
	p.tellAll(ctx, Order{Step: Drain})
	p.tellAll(ctx, Order{Step: Close})
}

// Release ends a Hold.
func (p Proxies) Release(ctx context.Context) { p.tellAll(ctx, Order{Step: Release}) }

func (p Proxies) tellAll(ctx context.Context, o Order) {
	var all sync.WaitGroup
	for _, n := range p.nodes {
		all.Go(func() { p.tell(ctx, n, o) })
	}
	all.Wait()
}

// releaseTries is how often a release is sent. Without it, visitors wait until the hold ends by itself.
const releaseTries = 3

// tell only logs a failure: the primary must move also if an agent is silent, or too old.
func (p Proxies) tell(ctx context.Context, n api.NodeRecord, o Order) {
	err := p.send(ctx, n, o)
	pause := backoff.Backoff{Min: 100 * time.Millisecond, Max: 400 * time.Millisecond}
	for try := 1; err != nil && o.Step == Release && try < releaseTries && pause.Wait(ctx) == nil; try++ {
		err = p.send(ctx, n, o)
	}
	if err != nil {
		p.Log.Warn("a proxy misses a step of a hold", "node", n.Name, "port", p.port, "step", o.Step, "error", err)
	}
}

func (p Proxies) send(ctx context.Context, n api.NodeRecord, o Order) error {
	limit := agentTimeout
	if o.Step == Drain {
		limit += DrainTime
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	o.Port = p.port
	return p.Controller.Tell(ctx, n.Address, Path, o)
}
