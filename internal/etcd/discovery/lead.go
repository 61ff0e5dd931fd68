package discovery

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/internal/base/version"
)

// LedKey contains the newest version whose controller has led.
const LedKey = root + "led"

// Term is the time for which a controller leads.
type Term struct {
	Lease clientv3.LeaseID // ends with it
	Holds clientv3.Cmp     // true until it ends
}

// Lead is Elect for the controllers. They use the protocol of etcd's own elections.
func Lead(ctx context.Context, cli *clientv3.Client, name string, elected func(context.Context, Term) error) error {
	return withLease(ctx, cli, func(ctx context.Context, lease clientv3.LeaseID) error {
		key := fmt.Sprintf("%s/%x@%s", ElectionKey, lease, version.Version)
		revision, err := queue(ctx, cli, key, name, lease)
		if err != nil {
			return fmt.Errorf("stand for election: %w", err)
		}
		term := Term{lease, clientv3.Compare(clientv3.CreateRevision(key), "=", revision)}
		if err := noteLeader(ctx, cli, term); err != nil {
			return fmt.Errorf("store the leader's version: %w", err)
		}
		return elected(ctx, term)
	})
}

// queue creates a key in a folder, and waits until it is the oldest one there. It returns the revision that created the key.
// etcd's own client would trust one watch, which a member that hangs never answers.
func queue(ctx context.Context, cli *clientv3.Client, key, name string, lease clientv3.LeaseID) (revision int64, err error) {
	folder := path.Dir(key) + "/"
	do := func(op clientv3.Op) (clientv3.OpResponse, error) {
		ctx, cancel := context.WithTimeout(ctx, electTTL)
		defer cancel()
		return cli.Do(ctx, op)
	}
	if _, err := do(clientv3.OpPut(key, name, clientv3.WithLease(lease))); err != nil {
		return 0, err
	}
	for {
		resp, err := do(clientv3.OpGet(folder, clientv3.WithFirstCreate()...))
		switch oldest := resp.Get(); {
		case err != nil:
			return 0, err
		case len(oldest.Kvs) == 0:
			return 0, ErrSessionLost
		case string(oldest.Kvs[0].Key) == key:
			return oldest.Kvs[0].CreateRevision, nil
		default:
			if err := deposeOlder(ctx, cli, oldest.Kvs[0]); err != nil {
				return 0, err
			}
			awaitDeletion(ctx, cli, folder, oldest.Header.Revision)
		}
	}
}

// versionIn returns the version of the controller that has created an election key.
func versionIn(key string) string {
	_, number, _ := strings.Cut(key, "@")
	return number
}

// newestLeader returns the newest version that has led the stack, or "".
func newestLeader(ctx context.Context, cli *clientv3.Client) (string, error) {
	led, _, _, err := GetRaw(ctx, cli, LedKey)
	return string(led), err
}

// noteLeader raises LedKey to this version.
func noteLeader(ctx context.Context, cli *clientv3.Client, term Term) error {
	ctx, cancel := context.WithTimeout(ctx, electTTL)
	defer cancel()
	newest, err := newestLeader(ctx, cli)
	if err != nil || !version.Before(newest, version.Version) {
		return err
	}
	_, err = cli.Txn(ctx).If(term.Holds).Then(clientv3.OpPut(LedKey, version.Version)).Commit()
	return err
}

// deposeOlder ends the term of an older controller if a newer one has led before. It would change all units back.
func deposeOlder(ctx context.Context, cli *clientv3.Client, leader *mvccpb.KeyValue) error {
	leading := versionIn(string(leader.Key))
	if !version.Before(leading, version.Version) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, electTTL)
	defer cancel()
	if newest, err := newestLeader(ctx, cli); err != nil || !version.Before(leading, newest) {
		return err
	}
	if _, err := cli.Revoke(ctx, clientv3.LeaseID(leader.Lease)); !errors.Is(err, rpctypes.ErrLeaseNotFound) {
		return err
	}
	return nil
}
