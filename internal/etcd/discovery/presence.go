package discovery

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/internal/base/backoff"
)

// TTL is how long a node may be silent before etcd removes its record.
const TTL = 10 * time.Second

// Presence keeps keys of this process in etcd on one lease. They disappear by themselves when the process dies.
//
// A heartbeat every 3/10 of the TTL (3 s) renews the lease and writes what changed. If there is no answer within 2 s,
// it is retried at another member within half a second. So three members can fail to respond before a lease of 10 s
// expires.
//
// The keys stay when Run ends, because they belong to the machine. A restarted process takes them over before the lease
// expires.
type Presence struct {
	Client *clientv3.Client
	// Keys returns what has to be in etcd now. Run calls it at every heartbeat, from its goroutine.
	Keys func(now time.Time) (map[string][]byte, error)
	// Wake requests a write at once. May be nil.
	Wake <-chan struct{}
	// Alive is called before every heartbeat, also while etcd does not answer. May be nil.
	Alive func()
	// Beaten is called after every successful heartbeat. May be nil.
	Beaten func()
	// Denied is called after every heartbeat that etcd rejects because it does not know this client, or does not let it
	// write these keys. An error ends Run. May be nil.
	Denied func() error
	Log    *slog.Logger
	// TTL is the duration of the lease; zero means the constant TTL. etcd grants no less than 2 s.
	TTL time.Duration

	lease   clientv3.LeaseID
	written map[string][]byte // under the lease
}

// Run sends heartbeats until ctx ends, then writes what has changed a last time, and returns the cause. It logs
// failures and retries forever, unless Denied ends it.
func (p *Presence) Run(ctx context.Context) error {
	p.TTL = cmp.Or(p.TTL, TTL)
	interval := p.TTL * 3 / 10
	retry := backoff.Backoff{Min: 100 * time.Millisecond, Max: 500 * time.Millisecond}
	timer := time.NewTimer(0)
	defer timer.Stop()
	defer func() {
		if ctx.Err() != nil {
			p.writeLast(context.WithoutCancel(ctx))
		}
	}()
	var failing bool
	for {
		var err error
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-p.Wake: // the time of the next renewal does not change
			if p.lease == 0 {
				continue
			}
			err = p.write(ctx)
		case <-timer.C:
			if p.Alive != nil {
				p.Alive()
			}
			if err = p.beat(ctx); err == nil {
				timer.Reset(interval)
			}
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err != nil {
			if !failing && !refusedByLearner(err) {
				p.Log.Warn("heartbeat failed, retrying", "error", err)
			}
			failing = failing || !refusedByLearner(err)
			if p.Denied != nil && errors.Is(err, rpctypes.ErrPermissionDenied) {
				if err := p.Denied(); err != nil {
					return err
				}
			}
			timer.Reset(retry.Next())
			continue
		}
		if failing {
			p.Log.Info("heartbeat works again")
		}
		failing = false
		retry.Reset()
		if p.Beaten != nil {
			p.Beaten()
		}
	}
}

// lastAttempt is the time for each attempt of the last write.
const lastAttempt = callTimeout / 4

// writeLast tries several members, but only as long as one request may take. A member may stop together with this
// process. If that one leads etcd, the others also drop writes while it hands over.
func (p *Presence) writeLast(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	for p.lease != 0 {
		attempt, cancel := context.WithTimeout(ctx, lastAttempt)
		err := p.write(attempt)
		cancel()
		if err == nil || backoff.Sleep(ctx, 50*time.Millisecond) != nil {
			return
		}
	}
}

func (p *Presence) beat(ctx context.Context) error {
	if p.lease != 0 {
		switch err := p.renew(ctx); {
		case errors.Is(err, rpctypes.ErrLeaseNotFound):
			p.Log.Warn("lease ran out, registering again")
			p.forget()
		case err != nil:
			return err
		}
	}
	if p.lease == 0 {
		if err := p.grant(ctx); err != nil {
			return err
		}
	}
	return p.write(ctx)
}

func (p *Presence) grant(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	resp, err := p.Client.Grant(ctx, int64(p.TTL/time.Second))
	if err != nil {
		return fmt.Errorf("grant lease: %w", err)
	}
	p.lease, p.written = resp.ID, nil
	return nil
}

func (p *Presence) forget() { p.lease, p.written = clientv3.NoLease, nil }

func (p *Presence) renew(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	resp, err := RenewLease(ctx, p.Client, p.lease)
	if err != nil {
		return fmt.Errorf("renew lease: %w", rpctypes.Error(err))
	}
	if resp.TTL <= 0 {
		return fmt.Errorf("renew lease: %w", rpctypes.ErrLeaseNotFound)
	}
	return nil
}

// RenewLease renews a lease once, on its own stream, and returns gRPC's errors. The client's KeepAlive would stay with a member
// that hangs for over 10 s, and lose the lease. Its KeepAliveOnce would spin while no member responds.
func RenewLease(ctx context.Context, cli *clientv3.Client, lease clientv3.LeaseID) (*pb.LeaseKeepAliveResponse, error) {
	stream, err := pb.NewLeaseClient(cli.ActiveConnection()).LeaseKeepAlive(ctx)
	if err != nil {
		return nil, err
	}
	_ = stream.Send(&pb.LeaseKeepAliveRequest{ID: int64(lease)}) // Recv reports the failures of both
	_ = stream.CloseSend()
	resp, err := stream.Recv()
	_, _ = stream.Recv() // the end of the stream; etcd logs a warning for each one that is cancelled
	return resp, err
}

// write updates etcd to what Keys returns, in one transaction.
func (p *Presence) write(ctx context.Context) error {
	want, err := p.Keys(time.Now())
	if err != nil {
		return err
	}
	var ops []clientv3.Op
	for _, key := range slices.Sorted(maps.Keys(want)) {
		if old, ok := p.written[key]; !ok || !bytes.Equal(old, want[key]) {
			ops = append(ops, clientv3.OpPut(key, string(want[key]), clientv3.WithLease(p.lease)))
		}
	}
	for _, key := range slices.Sorted(maps.Keys(p.written)) {
		if _, ok := want[key]; !ok {
			ops = append(ops, clientv3.OpDelete(key))
		}
	}
	if len(ops) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	if _, err := p.Client.Txn(ctx).Then(ops...).Commit(); err != nil {
		if errors.Is(err, rpctypes.ErrLeaseNotFound) {
			p.forget() // the next heartbeat follows at once and registers again
		}
		return fmt.Errorf("write heartbeat: %w", err)
	}
	p.written = want
	return nil
}
