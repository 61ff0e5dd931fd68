package controller

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"reflect"
	"slices"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds/plan"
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
func (c *controller) readAssignments(ctx context.Context, keys []*mvccpb.KeyValue, revision int64) ([]storedAssignment, error) {
	var known map[string]*storedAssignment
	if last := c.assignments.Load(); last != nil {
		known = *last
	}
	now := make(map[string]*storedAssignment, len(keys))
	oldest := int64(math.MaxInt64) // of the unknown changes
	for _, kv := range keys {
		if a := known[string(kv.Key)]; a != nil && a.changed == kv.ModRevision {
			now[string(kv.Key)] = a
		} else {
			oldest = min(oldest, kv.ModRevision)
		}
	}
	if oldest <= revision {
		resp, err := c.etcd.Get(ctx, discovery.AssignmentsPrefix, clientv3.WithPrefix(), clientv3.WithRev(revision), clientv3.WithMinModRev(oldest))
		if err != nil {
			return nil, fmt.Errorf("read the assignments: %w", err)
		}
		contents := api.Contents{}
		for _, a := range known {
			contents.Take(a.Assignment)
		}
		for _, kv := range resp.Kvs {
			a := storedAssignment{created: kv.CreateRevision, changed: kv.ModRevision}
			if err := json.Unmarshal(kv.Value, &a.Assignment); err != nil {
				return nil, fmt.Errorf("decode %s: %w", kv.Key, err)
			}
			if discovery.AssignmentKey(a.Node, a.Unit) != string(kv.Key) {
				return nil, fmt.Errorf("%s contains the assignment of %s on %s", kv.Key, a.Unit, a.Node)
			}
			if a.Assignment, err = discovery.Complete(ctx, c.etcd, a.Assignment, contents, revision); errors.Is(err, discovery.ErrNoContent) {
				a.Hash = lostHash
			} else if err != nil {
				return nil, err
			}
			now[string(kv.Key)] = &a
		}
	}
	out := make([]storedAssignment, len(keys))
	for i, kv := range keys {
		out[i] = *now[string(kv.Key)]
	}
	c.assignments.Store(&now)
	return out, nil
}

// lastPlan is a plan with its inputs.
type lastPlan struct {
	target  api.Deployment
	current []api.Assignment
	ops     []plan.Operation
}

// operations returns what is left to do. Most passes and requests have the inputs of the last one, so it reuses that plan.
func (s state) operations() []plan.Operation {
	if s.planned == nil {
		return plan.Assignments(s.target(), s.assignments)
	}
	last, target := s.planned.Load(), s.target()
	if last == nil || !reflect.DeepEqual(last.target, target) || !slices.EqualFunc(last.current, s.assignments, sameVersion) {
		target.Volumes = maps.Clone(target.Volumes) // the leader changes them
		last = &lastPlan{target, slices.Clone(s.assignments), plan.Assignments(target, s.assignments)}
		s.planned.Store(last)
	}
	return slices.Clone(last.ops)
}

// sameVersion reports whether two assignments are known to be the same. The hash leaves out the instance, but each version that
// readAssignments decodes has its own.
func sameVersion(a, b api.Assignment) bool {
	return a.Node == b.Node && a.Unit == b.Unit && a.Hash == b.Hash && a.Service == b.Service && a.Instance == b.Instance
}

// unitsOf returns the state of the units by node and unit, including those that the records only summarize.
func unitsOf(nodes []api.NodeRecord, assigned []storedAssignment) map[string]map[string]api.UnitStatus {
	out, summaries := map[string]map[string]api.UnitStatus{}, map[string]*api.Summary{}
	add := func(node string, u api.UnitStatus) {
		plain(&u.Name, &u.Active, &u.Sub, &u.Message)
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
