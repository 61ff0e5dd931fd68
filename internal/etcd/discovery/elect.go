package discovery

import (
	"context"
	"errors"
	"fmt"
	"path"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

// electTTL is the time after its last sign of life when an elected node may be replaced.
const electTTL = 5 * time.Second

// ErrSessionLost ends an election if etcd has received no sign of life for too long.
var ErrSessionLost = errors.New("the election's lease is lost")

// Elect takes part in the election at key, which is in its own folder. When it wins, it calls elected. The context of
// that call ends when the election may be over. When elected returns, the next candidate may win at once. Elect returns
// the error of elected, or why it was not elected.
//
// A client writes only key. With etcd's own elections, it would need the permission to write any number of keys.
func Elect(ctx context.Context, cli *clientv3.Client, key, name string, elected func(context.Context) error) error {
	return withLease(ctx, cli, func(ctx context.Context, lease clientv3.LeaseID) error {
		if err := acquire(ctx, cli, key, name, lease); err != nil {
			return fmt.Errorf("stand for election at %s: %w", key, err)
		}
		return elected(ctx)
	})
}

// withLease keeps a lease while f runs. The context of f ends when the lease may have expired.
func withLease(ctx context.Context, cli *clientv3.Client, f func(context.Context, clientv3.LeaseID) error) error {
	grantCtx, cancel := context.WithTimeout(ctx, callTimeout)
	lease, err := cli.Grant(grantCtx, int64(electTTL/time.Second))
	cancel()
	if err != nil {
		return fmt.Errorf("grant the election's lease: %w", err)
	}
	session, err := concurrency.NewSession(cli, concurrency.WithLease(lease.ID), concurrency.WithContext(ctx))
	if err != nil {
		return fmt.Errorf("keep the election's lease: %w", err)
	}
	defer func() {
		// Do not use Close: after ctx has ended it could not revoke the lease, and the others would have to wait.
		session.Orphan()
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
		defer cancel()
		_, _ = cli.Revoke(ctx, lease.ID) // or it expires by itself
	}()
	err = f(session.Ctx(), lease.ID)
	if session.Ctx().Err() != nil && ctx.Err() == nil {
		return ErrSessionLost
	}
	return err
}

// acquire waits until the folder of key is empty, and then creates key.
func acquire(ctx context.Context, cli *clientv3.Client, key, name string, lease clientv3.LeaseID) error {
	folder := path.Dir(key) + "/"
	for {
		resp, err := cli.Txn(ctx).
			If(clientv3.Compare(clientv3.CreateRevision(folder), "=", 0).WithPrefix()).
			Then(clientv3.OpPut(key, name, clientv3.WithLease(lease))).
			Commit()
		if err != nil || resp.Succeeded {
			return err
		}
		awaitDeletion(ctx, cli, folder, resp.Header.Revision)
	}
}

// awaitDeletion returns when it is time to look again: a key was deleted after the revision, or the watch failed, or it was quiet
// for long.
func awaitDeletion(ctx context.Context, cli *clientv3.Client, folder string, revision int64) {
	ctx, stop := context.WithTimeout(ctx, TTL)
	defer stop()
	<-cli.Watch(ctx, folder, clientv3.WithPrefix(), clientv3.WithRev(revision+1), clientv3.WithFilterPut())
}
