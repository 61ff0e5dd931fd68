package store

import (
	"context"
	"maps"
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"devctl/internal/controller/state"
	"devctl/internal/etcd/discovery"
)

// toldPart is the value of a key below ToldUnitsPrefix, with etcd's revision of it.
type toldPart struct {
	units   map[string]state.ToldUnit
	changed int64
}

// addTold adds the keys below ToldUnitsPrefix to the state. Like readAssignments, it only fetches those that have
// changed, and callers must not change the parts.
func (db *Store) addTold(ctx context.Context, cluster *state.State, keys []*mvccpb.KeyValue, revision int64) error {
	var known map[string]toldPart
	if last := db.told.Load(); last != nil {
		known = *last
	}

	current := make(map[string]toldPart, len(keys))
	var changed []string
	for _, kv := range keys {
		key := string(kv.Key)
		current[key] = known[key]
		if known[key].changed != kv.ModRevision {
			changed = append(changed, key)
		}
	}

	err := db.fetch(ctx, changed, revision, func(kv *mvccpb.KeyValue) error {
		part := toldPart{changed: kv.ModRevision}
		err := Decode([]*mvccpb.KeyValue{kv}, &part.units)
		current[string(kv.Key)] = part
		return err
	})
	if err != nil {
		return err
	}
	db.told.Store(&current)

	cluster.ToldParts = state.ToldParts{}
	all := map[string]state.ToldUnit{}
	for key, part := range current {
		cluster.ToldParts[key] = part.units
		maps.Copy(all, part.units)
	}
	cluster.Told.Units = all
	return nil
}

// PartsOf returns the parts that contain these units.
func PartsOf(units map[string]state.ToldUnit) state.ToldParts {
	parts := state.ToldParts{}
	for name, unit := range units {
		node, _, _ := strings.Cut(name, "/")
		key := discovery.ToldUnitsPrefix + node
		if parts[key] == nil {
			parts[key] = map[string]state.ToldUnit{}
		}
		parts[key][name] = unit
	}
	return parts
}
