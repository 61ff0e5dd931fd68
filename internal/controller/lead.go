package controller

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"golang.org/x/sync/errgroup"

	"devctl/internal/backoff"
	"devctl/internal/discovery"
)

// leaseTTL is the time after a leader's last sign of life when another one may replace it.
const leaseTTL = 5 * time.Second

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
	ahead   atomic.Int64 // how wrong this machine's clock is, in nanoseconds
	writes  *meter
	hurried time.Time            // when a keeper last asked for short pauses
	failing map[string]time.Time // when new versions of services first failed, by node, unit and hash
	saved   map[string]string    // what saveLatest has last seen
	working time.Time            // since when all services work

	since    time.Time            // when it was elected
	needed   map[string]time.Time // when each spare was last needed
	switches chan map[string]bool // from keepSpares to runSpares
}

// campaign takes part in elections until ctx ends.
func (c *controller) campaign(ctx context.Context) error {
	retry := backoff.Backoff{Min: 200 * time.Millisecond, Max: 3 * time.Second}
	for {
		err := c.lead(ctx, retry.Reset)
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		c.log.Warn("not the leader, retrying the election", "error", err)
		if err := retry.Wait(ctx); err != nil {
			return err
		}
	}
}

// lead takes part in one election. If it wins, it leads until the session is lost or ctx ends.
func (c *controller) lead(ctx context.Context, won func()) error {
	grantCtx, cancel := context.WithTimeout(ctx, etcdTimeout)
	lease, err := c.etcd.Grant(grantCtx, int64(leaseTTL/time.Second))
	cancel()
	if err != nil {
		return fmt.Errorf("grant the election's lease: %w", err)
	}
	session, err := concurrency.NewSession(c.etcd, concurrency.WithLease(lease.ID), concurrency.WithContext(ctx))
	if err != nil {
		return fmt.Errorf("keep the election's lease: %w", err)
	}
	defer func() {
		// Do not use Close: after ctx has ended it could not revoke the lease, and the others would have to wait.
		session.Orphan()
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
		defer cancel()
		if _, err := c.etcd.Revoke(ctx, lease.ID); err != nil && !errors.Is(err, rpctypes.ErrLeaseNotFound) {
			c.log.Info("cannot revoke the election's lease, waiting until it expires", "error", err)
		}
	}()
	ctx = session.Ctx()
	key := fmt.Sprintf("%s/%x", discovery.ElectionKey, lease.ID)
	revision, err := discovery.Queue(ctx, c.etcd, key, c.self.Name, lease.ID)
	if err != nil {
		return fmt.Errorf("stand for election: %w", err)
	}
	won()
	c.log.Info("elected")
	c.leading.Store(true)
	defer c.leading.Store(false)

	l := &leader{
		controller: c,
		lease:      lease.ID,
		elected:    clientv3.Compare(clientv3.CreateRevision(key), "=", revision),
		wake:       make(chan struct{}, 1),
		beats:      map[string]time.Time{},
		writes:     newMeter(time.Now()),
		since:      time.Now(),
		needed:     map[string]time.Time{},
		switches:   make(chan map[string]bool),
	}
	if err := l.bootstrapAuth(ctx); err != nil {
		return err
	}
	for _, p := range passwordRules() {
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
	if l.machines != nil {
		g.Go(func() error { return l.reportHung(ctx) })
	}
	if err := g.Wait(); session.Ctx().Err() == nil {
		return err
	}
	return errors.New("the election's lease is lost")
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
