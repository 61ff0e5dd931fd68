// Package assign writes the planner's next operations to etcd, after the rights, volumes and files that they need.
package assign

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/controller/events"
	"devctl/internal/controller/state"
	"devctl/internal/controller/store"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds"
	"devctl/internal/planner"
)

const (
	batch     = 32        // assignments in one transaction
	batchSize = 512 << 10 // bytes of these, so that they pass the gate in time
)

// Grant gives nodes the rights for operations that are due.
type Grant func(context.Context, *state.State, []planner.Operation) error

// Pass carries out the operations that are due, and updates s.
func Pass(ctx context.Context, term *store.Term, grant Grant, s *state.State, now planner.Observed) ([]api.Event, error) {
	due := slices.DeleteFunc(planner.Next(s.Operations(), s.Assignments, now), s.Oversized)
	var news []api.Event
	if err := errors.Join(keepVolumes(ctx, term, s, due), grant(ctx, s, due)); err != nil {
		return nil, err
	}
	stored, err := share(ctx, term, *s, due)
	if err != nil {
		return nil, err
	}
	for done := 0; done < len(due); {
		writes := firstWrites(stored[done:])
		if err := term.Write(ctx, writes...); err != nil {
			s.Apply(due[:done]...)
			return news, fmt.Errorf("write assignments: %w", err)
		}
		for _, op := range due[done:][:len(writes)] {
			if op.Kind == planner.Put || !op.Assignment.Once() { // runs.Keep reports the end of a run
				news = append(news, events.OfOperation(op))
			}
			term.Log.Info("assignment changed", "kind", op.Kind, "node", op.Assignment.Node, "unit", op.Assignment.Unit, "reason", op.Reason)
		}
		done += len(writes)
	}
	s.Apply(due...)
	return news, forgetShared(ctx, term, *s)
}

// firstWrites returns the writes for as many of the first operations as fit into one transaction, and at least one.
func firstWrites(ops []planner.Operation) (writes []clientv3.Op) {
	size := 0
	for _, op := range ops[:min(len(ops), batch)] {
		a := op.Assignment
		key := discovery.AssignmentKey(a.Node, a.Unit)
		if op.Kind == planner.Delete {
			writes = append(writes, clientv3.OpDelete(key))
			continue
		}
		a.Summaries = true
		text := state.Encode(a)
		if size += len(text); size > batchSize && len(writes) > 0 {
			break
		}
		writes = append(writes, clientv3.OpPut(key, text))
	}
	return writes
}

// keepVolumes stores which nodes will have new volumes. It does so before the first container can write to one: from then
// on, only this node may run services that use it.
func keepVolumes(ctx context.Context, term *store.Term, s *state.State, due []planner.Operation) error {
	added := map[string]string{}
	for _, op := range due {
		if op.Kind != planner.Put || op.Assignment.Instance == nil {
			continue
		}
		for _, name := range op.Assignment.Instance.Volumes {
			if s.Volumes[name] == "" && added[name] == "" {
				added[name] = api.Location(op.Assignment.Node, op.Assignment.Instance.Disk)
			}
		}
	}
	for names := range slices.Chunk(slices.Sorted(maps.Keys(added)), batch) {
		var writes []clientv3.Op
		for _, name := range names {
			writes = append(writes, clientv3.OpPut(discovery.VolumeKey(name), added[name]))
		}
		if err := term.Write(ctx, writes...); err != nil {
			return fmt.Errorf("store where volume %s is: %w", names[0], err)
		}
	}
	maps.Copy(s.Volumes, added)
	return nil
}

// share stores the shared files of the operations, and returns the operations in the form for etcd.
func share(ctx context.Context, term *store.Term, s state.State, ops []planner.Operation) ([]planner.Operation, error) {
	ops, contents := slices.Clone(ops), api.Contents{}
	for i, op := range ops {
		if op.Kind == planner.Put {
			ops[i].Assignment = s.ForEtcd(op.Assignment, contents)
		}
	}
	for hash, content := range contents {
		key := discovery.SharedKey(hash)
		if s.Shared[key] {
			continue
		}
		writes := []clientv3.Op{clientv3.OpPut(key, discovery.EncodeContent(content))}
		if patch, useful := discovery.EncodePatch(replacedBy(hash, ops, s.Assignments), content); useful {
			writes = append(writes, clientv3.OpPut(discovery.PatchKey(hash), patch))
		}
		if err := term.Write(ctx, writes...); err != nil {
			return nil, fmt.Errorf("write a shared file: %w", err)
		}
	}
	return ops, nil
}

// replacedBy returns the content that a shared file replaces on the first node that gets it, or "".
func replacedBy(hash string, ops []planner.Operation, current []api.Assignment) string {
	for _, op := range ops {
		a := op.Assignment
		if op.Replaces == "" || len(a.Shared) == 0 {
			continue
		}
		at := slices.IndexFunc(current, func(old api.Assignment) bool { return old.Node == a.Node && old.Unit == a.Unit })
		if at < 0 {
			continue
		}
		for _, f := range current[at].Files {
			if a.Shared[f.Path] == hash {
				return f.Content
			}
		}
	}
	return ""
}

// forgetShared deletes the shared files that no assignment has.
func forgetShared(ctx context.Context, term *store.Term, s state.State) error {
	unused := maps.Clone(s.Shared)
	for _, a := range s.Assignments {
		for _, hash := range a.Shared {
			delete(unused, discovery.SharedKey(hash))
			delete(unused, discovery.PatchKey(hash))
		}
	}
	for key := range unused {
		if err := term.Write(ctx, clientv3.OpDelete(key)); err != nil {
			return fmt.Errorf("delete a shared file: %w", err)
		}
	}
	return nil
}

// placed returns where the replicas of data and the load balancers are.
func placed(s state.State) api.Placement {
	addresses := s.Placement.Addresses()
	for _, n := range s.Nodes {
		addresses[n.Name] = n.Address
	}
	for _, n := range s.Deployment.Nodes {
		addresses[n.Name] = n.Address
	}
	_, sorted := planner.Sorted(*s.Deployment, s.Assignments)
	return kinds.Placement(sorted, addresses)
}

// PublishPlacement stores where the replicas of data and the load balancers are, if that has changed. Load balancers send clients to no
// other address. The list has all replicas, so a failover does not change it, and needs no controller.
func PublishPlacement(ctx context.Context, term *store.Term, s state.State) error {
	p := placed(s)
	if reflect.DeepEqual(p, s.Placement) {
		return nil
	}
	if err := term.Write(ctx, clientv3.OpPut(discovery.PlacementKey, state.Encode(p))); err != nil {
		return fmt.Errorf("store the placement: %w", err)
	}
	return nil
}
