// Package store reads the state from etcd, and writes to etcd. A leader writes through its Term, which fails once
// another controller leads.
package store

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/controller/state"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds/kind"
)

const (
	Timeout       = 3 * time.Second  // for one read or write
	updateTimeout = 30 * time.Second // for the attempts to store a change while other controllers store theirs
	Attempts      = 5                // of a change, if others change the same data at the same time
	MaxChanges    = 128              // keys that the etcd of an older main node changes in one transaction
)

// Store is etcd as one controller uses it. Its exported fields do not change after the start.
type Store struct {
	Etcd    *clientv3.Client
	TLS     *tls.Config // for connections to a single member
	Self    api.Identity
	Mains   []api.Peer
	Keepers []kind.Keeper // their keys and secrets are part of the state
	Log     *slog.Logger

	probes      discovery.Probes
	seen        lastLook
	planned     atomic.Pointer[state.LastPlan]
	assignments atomic.Pointer[map[string]*storedAssignment] // by key, as last read
	told        atomic.Pointer[map[string]toldPart]          // likewise
}

// Close ends the connections that Members has opened.
func (db *Store) Close() { db.probes.Close() }

// Commit runs ops in one transaction if the conditions hold, and reports whether they did.
func (db *Store) Commit(ctx context.Context, conditions []clientv3.Cmp, ops ...clientv3.Op) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	resp, err := db.Etcd.Txn(ctx).If(conditions...).Then(ops...).Commit()
	return err == nil && resp.Succeeded, err
}

// Get reads with a quorum.
func (db *Store) Get(ctx context.Context, key string, options ...clientv3.OpOption) (*clientv3.GetResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	return db.Etcd.Get(ctx, key, options...)
}

// SameDeployment is the condition that the deployment is still that of the state.
func SameDeployment(s state.State) clientv3.Cmp {
	return clientv3.Compare(clientv3.ModRevision(discovery.DeploymentKey), "=", s.Stored)
}

// Writer is a Store or a Term.
type Writer interface {
	Keys(...clientv3.Cmp) kind.Store
}

// Update changes a value in etcd, which is stored as JSON, if the conditions hold. See kind.Store.
func Update[T any](ctx context.Context, w Writer, key string, change func(*T) error, conditions ...clientv3.Cmp) error {
	return kind.Key[T](key).Update(ctx, w.Keys(conditions...), change)
}

// Change is Update for a change that cannot fail.
func Change[T any](ctx context.Context, w Writer, key string, change func(*T)) error {
	return kind.Key[T](key).Change(ctx, w.Keys(), change)
}

// Keys returns a store that only writes while the conditions hold.
func (db *Store) Keys(conditions ...clientv3.Cmp) kind.Store {
	return func(ctx context.Context, key string, change func([]byte) ([]byte, error)) error {
		ctx, cancel := context.WithTimeout(ctx, updateTimeout)
		defer cancel()

		// Each conflict means that another change has succeeded. A failed condition may stay.
		for attempt := 0; attempt < Attempts || len(conditions) == 0; attempt++ {
			conflict, err := db.tryChange(ctx, key, change, conditions)
			if !conflict {
				return err
			}
		}
		return errors.New("too many concurrent changes, or another controller leads")
	}
}

// tryChange reads a key, and writes the result of change. It reports a conflict if the key has changed in between, or if
// a condition does not hold.
func (db *Store) tryChange(
	ctx context.Context, key string, change func([]byte) ([]byte, error), conditions []clientv3.Cmp,
) (conflict bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()

	resp, err := db.Etcd.Get(ctx, key)
	if err != nil {
		return false, err
	}
	old := &mvccpb.KeyValue{}
	if len(resp.Kvs) > 0 {
		old = resp.Kvs[0]
	}

	text, err := change(old.Value)
	if err != nil || bytes.Equal(text, old.Value) {
		return false, err
	}

	op := clientv3.OpPut(key, string(text))
	if text == nil {
		op = clientv3.OpDelete(key)
	}
	unchanged := clientv3.Compare(clientv3.ModRevision(key), "=", old.ModRevision)
	done, err := db.Commit(ctx, append(slices.Clip(conditions), unchanged), op)
	return err == nil && !done, err
}

// Secret returns a secret, or an error with kind.ErrNoSecret.
func (db *Store) Secret(ctx context.Context, name string) (string, error) {
	text, _, found, err := discovery.GetRaw(ctx, db.Etcd, discovery.SecretKey(name))
	if err == nil && !found {
		err = fmt.Errorf("%w %q", kind.ErrNoSecret, name)
	}
	return string(text), err
}

// CreateSecret creates a random secret, unless it exists.
func (db *Store) CreateSecret(ctx context.Context, name string) error {
	key := discovery.SecretKey(name)
	absent := clientv3.Compare(clientv3.CreateRevision(key), "=", 0)
	_, err := db.Commit(ctx, []clientv3.Cmp{absent}, clientv3.OpPut(key, rand.Text()))
	return err
}

// Decode decodes the JSON of the first key, if there is one.
func Decode(kvs []*mvccpb.KeyValue, into any) error {
	if len(kvs) == 0 {
		return nil
	}
	if err := json.Unmarshal(kvs[0].Value, into); err != nil {
		return fmt.Errorf("decode %s: %w", kvs[0].Key, err)
	}
	return nil
}

// Term is the store while this controller leads. Commit, Keys and Write only change something during the election.
type Term struct {
	*Store
	Elected clientv3.Cmp     // true while the election holds
	Lease   clientv3.LeaseID // ends with it
	Ahead   atomic.Int64     // how wrong this machine's clock is, in nanoseconds
}

// Commit adds the election to the conditions of Store.Commit.
func (t *Term) Commit(ctx context.Context, conditions []clientv3.Cmp, ops ...clientv3.Op) (bool, error) {
	return t.Store.Commit(ctx, append(slices.Clip(conditions), t.Elected), ops...)
}

// Keys adds the election to the conditions of Store.Keys.
func (t *Term) Keys(conditions ...clientv3.Cmp) kind.Store {
	return t.Store.Keys(append(slices.Clip(conditions), t.Elected)...)
}

// ErrDeposed means that a leader's write was rejected because its election is over.
var ErrDeposed = errors.New("another controller may be the leader now")

// Confirm asks a quorum whether this controller still leads. Without the read, a single etcd member would answer.
func (t *Term) Confirm(ctx context.Context) error {
	return t.Write(ctx, clientv3.OpGet(string(t.Elected.KeyBytes()), clientv3.WithKeysOnly()))
}

// Write runs ops in one transaction, if this controller still leads.
func (t *Term) Write(ctx context.Context, ops ...clientv3.Op) error {
	done, err := t.Commit(ctx, nil, ops...)
	if err == nil && !done {
		return ErrDeposed
	}
	return err
}

// Now returns the time on most clocks.
func (t *Term) Now() time.Time { return time.Now().Add(-time.Duration(t.Ahead.Load())) }

// Publish stores a value with the election's lease.
func (t *Term) Publish(ctx context.Context, key string, value any) error {
	text, err := json.Marshal(value)
	if err != nil {
		return fmt.Errorf("encode %s: %w", key, err)
	}
	return t.Write(ctx, clientv3.OpPut(key, string(text), clientv3.WithLease(t.Lease)))
}
