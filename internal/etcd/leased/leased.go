// Package leased reads and changes keys whose leases another program renews.
package leased

import (
	"context"
	"fmt"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// timeout is short, because a request gets no answer if etcd's leader is lost meanwhile.
const timeout = time.Second

// Keys are the keys of one etcd.
type Keys struct{ Client *clientv3.Client }

// Entry is a key as it was read, or as it should be written.
type Entry struct {
	Key      string
	Value    []byte
	Lease    clientv3.LeaseID
	Revision int64 // of its last change
}

// Peek returns a key without asking a quorum. A missing key has no Value.
func (k Keys) Peek(ctx context.Context, key string) (Entry, error) {
	found, err := k.read(ctx, key, clientv3.WithSerializable())
	return found[""], err
}

// List returns the entries with a prefix, by the rest of their keys.
func (k Keys) List(ctx context.Context, prefix string) (map[string]Entry, error) {
	return k.read(ctx, prefix, clientv3.WithPrefix())
}

func (k Keys) read(ctx context.Context, prefix string, option clientv3.OpOption) (map[string]Entry, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	resp, err := k.Client.Get(ctx, prefix, option)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", prefix, err)
	}
	found := map[string]Entry{}
	for _, kv := range resp.Kvs {
		key := string(kv.Key)
		found[key[len(prefix):]] = Entry{key, kv.Value, clientv3.LeaseID(kv.Lease), kv.ModRevision}
	}
	return found, nil
}

// Silence returns the whole seconds since the lease of an entry was renewed, or 0 without a lease. A new leader of etcd
// renews all leases.
func (k Keys) Silence(ctx context.Context, e Entry) (time.Duration, error) {
	if e.Lease == clientv3.NoLease {
		return 0, nil
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	resp, err := k.Client.TimeToLive(ctx, e.Lease)
	if err != nil {
		return 0, fmt.Errorf("read the lease of %s: %w", e.Key, err)
	}
	return time.Duration(max(resp.GrantedTTL-resp.TTL-1, 0)) * time.Second, nil // etcd rounds TTL down
}

// Write stores entries in one transaction and in their order. It reports false if one of unchanged has changed.
func (k Keys) Write(ctx context.Context, unchanged []Entry, entries ...Entry) (bool, error) {
	var conditions []clientv3.Cmp
	for _, e := range unchanged {
		conditions = append(conditions, clientv3.Compare(clientv3.ModRevision(e.Key), "=", e.Revision))
	}
	var puts []clientv3.Op
	for _, e := range entries {
		puts = append(puts, clientv3.OpPut(e.Key, string(e.Value), clientv3.WithLease(e.Lease)))
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	resp, err := k.Client.Txn(ctx).If(conditions...).Then(puts...).Commit()
	if err != nil {
		return false, fmt.Errorf("write to etcd: %w", err)
	}
	return resp.Succeeded, nil
}
