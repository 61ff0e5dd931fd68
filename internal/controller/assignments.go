package controller

import (
	"context"
	"encoding/json"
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

// readAssignments returns the assignments with these keys, as of a revision. They are most of the state, and rarely change. So it
// only fetches those that it does not know from the last call. The callers share their content, and must not change it.
func (c *controller) readAssignments(ctx context.Context, keys []*mvccpb.KeyValue, revision int64) ([]storedAssignment, error) {
	known := map[string]storedAssignment{}
	if last := c.assignments.Load(); last != nil {
		maps.Copy(known, *last)
	}
	oldest := int64(math.MaxInt64) // of the unknown changes
	for _, kv := range keys {
		if known[string(kv.Key)].changed != kv.ModRevision {
			oldest = min(oldest, kv.ModRevision)
		}
	}
	if oldest <= revision {
		resp, err := c.etcd.Get(ctx, discovery.AssignmentsPrefix, clientv3.WithPrefix(), clientv3.WithRev(revision), clientv3.WithMinModRev(oldest))
		if err != nil {
			return nil, fmt.Errorf("read the assignments: %w", err)
		}
		for _, kv := range resp.Kvs {
			a := storedAssignment{created: kv.CreateRevision, changed: kv.ModRevision}
			if err := json.Unmarshal(kv.Value, &a.Assignment); err != nil {
				return nil, fmt.Errorf("decode %s: %w", kv.Key, err)
			}
			if discovery.AssignmentKey(a.Node, a.Unit) != string(kv.Key) {
				return nil, fmt.Errorf("%s contains the assignment of %s on %s", kv.Key, a.Unit, a.Node)
			}
			known[string(kv.Key)] = a
		}
	}
	out, now := make([]storedAssignment, len(keys)), make(map[string]storedAssignment, len(keys))
	for i, kv := range keys {
		out[i] = known[string(kv.Key)]
		now[string(kv.Key)] = out[i]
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
	if last == nil || !reflect.DeepEqual(last.target, target) || !reflect.DeepEqual(last.current, s.assignments) {
		target.Volumes = maps.Clone(target.Volumes) // the leader changes them
		last = &lastPlan{target, slices.Clone(s.assignments), plan.Assignments(target, s.assignments)}
		s.planned.Store(last)
	}
	return slices.Clone(last.ops)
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
