package store

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/controller/state"
	"devctl/internal/etcd/discovery"
)

// storedAssignment is an assignment with etcd's revisions of it.
type storedAssignment struct {
	api.Assignment
	created, changed int64
}

// lostHash replaces the hash of an assignment whose shared file is missing, so that the leader writes both again.
const lostHash = "lost"

// readAssignments returns the assignments with these keys, as of a revision. They are most of the state, and rarely change. So it
// only fetches those that it does not know from the last call. The callers share their content, and must not change it.
func (db *Store) readAssignments(ctx context.Context, keys []*mvccpb.KeyValue, revision int64) ([]storedAssignment, error) {
	var known map[string]*storedAssignment
	if last := db.assignments.Load(); last != nil {
		known = *last
	}

	current := make(map[string]*storedAssignment, len(keys))
	contents := api.Contents{}
	defer db.assignments.Store(&current) // also after an error: thousands of assignments may need several attempts
	var changed []string
	for _, kv := range keys {
		key := string(kv.Key)
		a := known[key]
		if a != nil {
			current[key] = a
			contents.Take(a.Assignment)
		}
		if a == nil || a.changed != kv.ModRevision {
			changed = append(changed, key)
		}
	}

	err := db.fetch(ctx, changed, revision, func(kv *mvccpb.KeyValue) (err error) {
		current[string(kv.Key)], err = db.decodeAssignment(ctx, kv, contents, revision)
		return err
	})
	if err != nil {
		return nil, err
	}

	out := make([]storedAssignment, len(keys))
	for i, kv := range keys {
		a := current[string(kv.Key)]
		if a == nil {
			return nil, fmt.Errorf("%s is missing at revision %d", kv.Key, revision)
		}
		out[i] = *a
	}
	return out, nil
}

// fetch calls use for each of the keys, as of a revision.
func (db *Store) fetch(ctx context.Context, keys []string, revision int64, use func(*mvccpb.KeyValue) error) error {
	for some := range slices.Chunk(keys, MaxChanges) {
		reads := lists.Map(some, func(key string) clientv3.Op { return clientv3.OpGet(key, clientv3.WithRev(revision)) })
		resp, err := db.Etcd.Txn(ctx).Then(reads...).Commit()
		if err != nil {
			return fmt.Errorf("read the cluster's state: %w", err)
		}
		for _, answer := range resp.Responses {
			for _, kv := range answer.GetResponseRange().Kvs {
				if err := use(kv); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

func (db *Store) decodeAssignment(ctx context.Context, kv *mvccpb.KeyValue, contents api.Contents, revision int64) (*storedAssignment, error) {
	var a api.Assignment
	if err := json.Unmarshal(kv.Value, &a); err != nil {
		return nil, fmt.Errorf("decode %s: %w", kv.Key, err)
	}
	if discovery.AssignmentKey(a.Node, a.Unit) != string(kv.Key) {
		return nil, fmt.Errorf("%s contains the assignment of %s on %s", kv.Key, a.Unit, a.Node)
	}
	a, err := discovery.Complete(ctx, db.Etcd, a, contents, revision)
	if errors.Is(err, discovery.ErrNoContent) {
		a.Hash = lostHash
	} else if err != nil {
		return nil, err
	}
	return &storedAssignment{a, kv.CreateRevision, kv.ModRevision}, nil
}

// unitsOf returns the state of the units by node and unit, including those that the records only summarize.
func unitsOf(nodes []api.NodeRecord, assigned []storedAssignment) map[string]map[string]api.UnitStatus {
	out, summaries := map[string]map[string]api.UnitStatus{}, map[string]*api.Summary{}
	add := func(node string, u api.UnitStatus) {
		state.Plain(&u.Name, &u.Active, &u.Sub, &u.Message, &u.Cause)
		out[node][u.Name] = u
	}
	for _, n := range nodes {
		out[n.Name], summaries[n.Name] = map[string]api.UnitStatus{}, n.Instances
	}
	for _, a := range assigned {
		if u, known := summaries[a.Node].Unit(a.Assignment, a.created, a.changed); known {
			add(a.Node, u)
		}
	}
	for _, n := range nodes {
		for _, u := range n.Units {
			add(n.Name, u)
		}
	}
	return out
}
