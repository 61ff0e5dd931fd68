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

	"devctl/api"
)

// versioned ends the election key of a controller that reads api.FormatKey before it leads. Those of version 0.1 do not.
const versioned = "-versioned"

// Term is the time for which a controller leads.
type Term struct {
	Lease clientv3.LeaseID // ends with it
	Holds clientv3.Cmp     // true until it ends
}

// Lead is Elect for the controllers. They use the protocol of etcd's own elections, because older controllers do.
func Lead(ctx context.Context, cli *clientv3.Client, name string, elected func(context.Context, Term) error) error {
	return withLease(ctx, cli, func(ctx context.Context, lease clientv3.LeaseID) error {
		key := fmt.Sprintf("%s/%x%s", ElectionKey, lease, versioned)
		revision, err := queue(ctx, cli, key, name, lease)
		if err != nil {
			return fmt.Errorf("stand for election: %w", err)
		}
		return elected(ctx, Term{lease, clientv3.Compare(clientv3.CreateRevision(key), "=", revision)})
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

// deposeOlder ends the term of a controller of version 0.1 if a newer one has led before. It would change all units back.
func deposeOlder(ctx context.Context, cli *clientv3.Client, leader *mvccpb.KeyValue) error {
	if strings.HasSuffix(string(leader.Key), versioned) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, electTTL)
	defer cancel()
	if format, err := cli.Get(ctx, api.FormatKey); err != nil || len(format.Kvs) == 0 {
		return err
	}
	if _, err := cli.Revoke(ctx, clientv3.LeaseID(leader.Lease)); !errors.Is(err, rpctypes.ErrLeaseNotFound) {
		return err
	}
	return nil
}
