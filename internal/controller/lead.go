package controller

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sync/errgroup"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds"
)

// errDeposed means that a leader's write was rejected because its election is over.
var errDeposed = errors.New("another controller may be the leader now")

// leader is a controller while it is elected.
type leader struct {
	*controller
	lease clientv3.LeaseID
	// elected is true while this election holds. It is the condition of every write.
	elected clientv3.Cmp
	clocks  clocks
	wake    chan struct{}        // holds one value when something changed
	beats   map[string]time.Time // the last heartbeat of every node seen
	lastRun pass
	settled atomic.Bool  // of the last pass
	scales  atomic.Bool  // likewise
	ahead   atomic.Int64 // how wrong this machine's clock is, in nanoseconds
	writes  *meter
	hurried time.Time         // when a keeper last asked for short pauses
	saved   map[string]string // what saveLatest has last seen
	outbox  outbox
	wanted  atomic.Pointer[api.Deployment] // as saveLatest has last seen it

	// Since when instances of changed services have failed at times, have not been healthy, and have run without a check.
	failing, starting, running timers

	since    time.Time            // when it was elected
	needed   map[string]time.Time // when each spare was last needed
	switches chan map[string]bool // from keepSpares to runSpares
}

// campaign takes part in elections until ctx ends.
func (c *controller) campaign(ctx context.Context) error {
	retry := backoff.Backoff{Min: 200 * time.Millisecond, Max: 3 * time.Second}
	for {
		err := discovery.Lead(ctx, c.etcd, c.self.Name, func(ctx context.Context, term discovery.Term) error {
			retry.Reset()
			return c.lead(ctx, term)
		})
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		c.log.Warn("not the leader, retrying the election", "error", err)
		if err := retry.Wait(ctx); err != nil {
			return err
		}
	}
}

// lead leads until ctx ends.
func (c *controller) lead(ctx context.Context, term discovery.Term) error {
	c.log.Info("elected")
	c.leading.Store(true)
	defer c.leading.Store(false)

	l := &leader{
		controller: c,
		lease:      term.Lease,
		elected:    term.Holds,
		wake:       make(chan struct{}, 1),
		beats:      map[string]time.Time{},
		writes:     newMeter(time.Now()),
		since:      time.Now(),
		needed:     map[string]time.Time{},
		switches:   make(chan map[string]bool),
	}
	if err := l.markFormat(ctx); err != nil {
		return err
	}
	if err := l.bootstrapAuth(ctx); err != nil {
		return err
	}
	for _, p := range kinds.Passwords() {
		if p.Former == "" {
			continue
		}
		if err := l.createSecret(ctx, p.Former); err != nil { // units need it, even before there is an old value
			return fmt.Errorf("create the secret %s: %w", p.Former, err)
		}
	}
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return l.watch(ctx) })
	g.Go(func() error { return l.reconcileLoop(ctx) })
	g.Go(func() error { return l.keepSnapshots(ctx) })
	g.Go(func() error { return l.followLoad(ctx) })
	g.Go(func() error { return l.keepUsers(ctx) })
	g.Go(func() error { return l.reapMembers(ctx) })
	for _, k := range l.keepers {
		if k.Work != nil {
			g.Go(func() error { return k.Work(ctx, l.forKeepers()) })
		}
	}
	if l.spares != nil {
		g.Go(func() error { return l.runSpares(ctx) })
	}
	if l.fleet != nil {
		g.Go(func() error { return l.replaceLost(ctx) })
	}
	if l.machines != nil {
		g.Go(func() error { return l.reportHung(ctx) })
	}
	return g.Wait()
}

// confirm asks a quorum whether this controller still leads. Without the read, a single etcd member would answer.
func (l *leader) confirm(ctx context.Context) error {
	return l.write(ctx, clientv3.OpGet(string(l.elected.KeyBytes()), clientv3.WithKeysOnly()))
}

// write runs ops in one transaction, if this controller still leads.
func (l *leader) write(ctx context.Context, ops ...clientv3.Op) error {
	ctx, cancel := context.WithTimeout(ctx, etcdTimeout)
	defer cancel()
	resp, err := l.etcd.Txn(ctx).If(l.elected).Then(ops...).Commit()
	if err != nil {
		return err
	}
	if !resp.Succeeded {
		return errDeposed
	}
	return nil
}
