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
	batchCount = 32        // assignments in one transaction
	batchBytes = 512 << 10 // size of these, so that they pass the gate in time
)

// Grant gives nodes the rights for operations that are due.
type Grant func(context.Context, *state.State, []planner.Operation) error

// Admit returns those of the due operations that may run, also together with an error.
type Admit func(context.Context, *state.State, planner.Observed, []planner.Operation) ([]planner.Operation, error)

// Pass carries out the operations that are due, and updates cluster.
func Pass(
	ctx context.Context, term *store.Term, admit Admit, grant Grant, cluster *state.State, observed planner.Observed,
) ([]api.Event, error) {
	due, admitErr := admit(ctx, cluster, observed, planner.Next(cluster.Operations(), cluster.Assignments, observed))

	volumesErr := keepVolumes(ctx, term, cluster, due)
	grantErr := grant(ctx, cluster, due)
	if err := errors.Join(volumesErr, grantErr); err != nil {
		return nil, err
	}
	forEtcd, err := share(ctx, term, *cluster, due)
	if err != nil {
		return nil, err
	}

	var emitted []api.Event
	for done := 0; done < len(due); {
		writes := firstWrites(forEtcd[done:])
		if err := term.Write(ctx, writes...); err != nil {
			cluster.Apply(due[:done]...)
			return emitted, fmt.Errorf("write assignments: %w", err)
		}

		for _, op := range due[done : done+len(writes)] {
			a := op.Assignment
			if op.Kind == planner.Put || !a.Once() { // runs.Keep reports the end of a run
				emitted = append(emitted, events.OfOperation(op))
			}
			term.Log.Info("assignment changed", "kind", op.Kind, "node", a.Node, "unit", a.Unit, "reason", op.Reason)
		}
		done += len(writes)
	}
	cluster.Apply(due...)

	return emitted, errors.Join(admitErr, forgetShared(ctx, term, *cluster))
}

// firstWrites returns the writes for as many of the first operations as fit into one transaction, and at least one.
func firstWrites(ops []planner.Operation) (writes []clientv3.Op) {
	size := 0
	for _, op := range ops[:min(len(ops), batchCount)] {
		a := op.Assignment
		key := discovery.AssignmentKey(a.Node, a.Unit)
		if op.Kind == planner.Delete {
			writes = append(writes, clientv3.OpDelete(key))
			continue
		}

		a.Summaries = true
		text := state.Encode(a)
		size += len(text)
		if size > batchBytes && len(writes) > 0 {
			break
		}
		writes = append(writes, clientv3.OpPut(key, text))
	}
	return writes
}

// keepVolumes stores which nodes will have new volumes. It does so before the first container can write to one: from then
// on, only this node may run services that use it.
func keepVolumes(ctx context.Context, term *store.Term, cluster *state.State, due []planner.Operation) error {
	added := map[string]string{}
	for _, op := range due {
		if op.Kind != planner.Put || op.Assignment.Instance == nil {
			continue
		}
		for _, name := range op.Assignment.Instance.Volumes {
			if cluster.Volumes[name] == "" && added[name] == "" {
				added[name] = api.Location(op.Assignment.Node, op.Assignment.Instance.Disk)
			}
		}
	}

	for names := range slices.Chunk(slices.Sorted(maps.Keys(added)), batchCount) {
		var writes []clientv3.Op
		for _, name := range names {
			writes = append(writes, clientv3.OpPut(discovery.VolumeKey(name), added[name]))
		}
		if err := term.Write(ctx, writes...); err != nil {
			return fmt.Errorf("store where volume %s is: %w", names[0], err)
		}
	}

	maps.Copy(cluster.Volumes, added)
	return nil
}

// share stores the shared files of the operations, and returns the operations in the form for etcd.
func share(ctx context.Context, term *store.Term, cluster state.State, ops []planner.Operation) ([]planner.Operation, error) {
	ops = slices.Clone(ops)
	contents := api.Contents{}
	for i, op := range ops {
		if op.Kind == planner.Put {
			ops[i].Assignment = contents.Take(op.Assignment)
		}
	}

	for hash, content := range contents {
		key := discovery.SharedKey(hash)
		if cluster.Shared[key] {
			continue
		}

		writes := []clientv3.Op{clientv3.OpPut(key, discovery.EncodeContent(content))}
		previous := replacedBy(hash, ops, cluster.Assignments)
		if patch, useful := discovery.EncodePatch(previous, content); useful {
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
		for _, file := range current[at].Files {
			if a.Shared[file.Path] == hash {
				return file.Content
			}
		}
	}
	return ""
}

// forgetShared deletes the shared files that no assignment has.
func forgetShared(ctx context.Context, term *store.Term, cluster state.State) error {
	unused := maps.Clone(cluster.Shared)
	for _, a := range cluster.Assignments {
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
func placed(cluster state.State) api.Placement {
	addresses := cluster.Placement.Addresses()
	for _, node := range cluster.Nodes {
		addresses[node.Name] = node.Address
	}
	for _, node := range cluster.Deployment.Nodes {
		addresses[node.Name] = node.Address
	}

	_, sorted := planner.Sorted(api.Target{}, cluster.Assignments)
	return kinds.Placement(sorted, addresses)
}

// PublishPlacement stores where the replicas of data and the load balancers are, if that has changed. Load balancers
// send clients to no other address. The list has all replicas, so a failover does not change it, and needs no controller.
func PublishPlacement(ctx context.Context, term *store.Term, cluster state.State) error {
	placement := placed(cluster)
	if reflect.DeepEqual(placement, cluster.Placement) {
		return nil
	}
	if err := term.Write(ctx, clientv3.OpPut(discovery.PlacementKey, state.Encode(placement))); err != nil {
		return fmt.Errorf("store the placement: %w", err)
	}
	return nil
}
