package store

import (
	"context"
	"maps"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"devctl/internal/controller/state"
)

// toldPart is the value of a key below ToldUnitsPrefix, with etcd's revision of it.
type toldPart struct {
	units   map[string]state.ToldUnit
	changed int64
}

// addTold adds the keys below ToldUnitsPrefix to the state. Like readAssignments, it only fetches those that have
// changed, and callers must not change the parts.
func (db *Store) addTold(ctx context.Context, s *state.State, keys []*mvccpb.KeyValue, revision int64) error {
	var known map[string]toldPart
	if last := db.told.Load(); last != nil {
		known = *last
	}
	now := make(map[string]toldPart, len(keys))
	var unknown []string
	for _, kv := range keys {
		key := string(kv.Key)
		now[key] = known[key]
		if known[key].changed != kv.ModRevision {
			unknown = append(unknown, key)
		}
	}
	err := db.fetch(ctx, unknown, revision, func(kv *mvccpb.KeyValue) error {
		part := toldPart{changed: kv.ModRevision}
		err := Decode([]*mvccpb.KeyValue{kv}, &part.units)
		now[string(kv.Key)] = part
		return err
	})
	if err != nil {
		return err
	}
	db.told.Store(&now)
	s.ToldParts = state.ToldParts{}
	all := map[string]state.ToldUnit{}
	for key, part := range now {
		s.ToldParts[key] = part.units
		maps.Copy(all, part.units)
	}
	if len(s.Told.Units) == 0 { // otherwise an older controller has written last
		s.Told.Units = all
	}
	return nil
}
