package externalbalancer

import (
	"context"
	"fmt"
	"time"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/kinds/kind"
	"devctl/internal/proxy/haproxy"
)

const lookPause = 2 * time.Second

func runAgent(ctx context.Context, n kind.Node) error {
	if n.Platform.Facts().Installed {
		thisProxy.run(ctx, n)
	}

	<-ctx.Done()
	return context.Cause(ctx)
}

// run sets the health port, and reports whether it is checked, until ctx ends. The port keeps its state without an agent.
func (p proxy) run(ctx context.Context, n kind.Node) {
	var port gate
	var checks checkWatch
	for range backoff.Ticks(ctx, lookPause) {
		wasMissing := checks.missing()
		if others, used := p.others(n.Address); used {
			if err := p.adjust(ctx, n, others, &port); err != nil && ctx.Err() == nil {
				n.Log.Warn("cannot set the health port, retrying", "error", err)
			}
			contacts, err := p.health.Contacts(ctx)
			checks.observe(contacts.Check, err == nil, time.Now())
		} else {
			checks = checkWatch{}
		}

		if missing := checks.missing(); missing != wasMissing {
			n.Report(kind.Report{Fill: func(r *api.NodeRecord) { r.Unchecked = missing }})
		}
	}
}

// adjust observes the server once, and lets its health port pass or fail.
func (p proxy) adjust(ctx context.Context, n kind.Node, others peers, port *gate) error {
	state, err := p.health.State(ctx)
	if err != nil || state.Leaving {
		return nil // its unit shows if the proxy does not run
	}

	// A server says that it is cut off before it asks the others. So the last one to lose its links never withdraws.
	o := observation{serving: state.Serving, cutOff: p.isCutOff(ctx, others)}
	if o.cutOff != state.CutOff {
		if err := p.health.SetCutOff(ctx, o.cutOff); err != nil {
			return err
		}
	}

	switch {
	case o.cutOff:
		o.covered = p.balancerFindsLinked(ctx, n.Name, others)
	case !o.serving:
		o.covered = others.anyServes(ctx)
		stats, err := haproxy.AskSiteStats(ctx, string(p.health))
		if err != nil {
			return fmt.Errorf("find the services that the proxy reaches: %w", err)
		}
		o.reachesAll = reachesAll(stats)
	}
	o.time = time.Now()

	switch passes := port.passes(o); {
	case passes == o.serving:
		return nil
	case passes:
		return p.health.Pass(ctx, n.Name)
	}
	n.Log.Warn("this server reaches no other, so its health port fails")
	return p.health.Withdraw(ctx)
}
