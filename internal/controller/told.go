package controller

import (
	"encoding/json"
	"fmt"
	"maps"
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/internal/etcd/discovery"
)

// The units in told have one key for each node, so that an event does not write those of all nodes again. Older controllers have
// stored them in ToldKey.

// toldParts are the units in told, by their key in etcd.
type toldParts map[string]map[string]toldUnit

// addTold adds the keys below ToldUnitsPrefix to the state.
func (s *state) addTold(kvs []*mvccpb.KeyValue) error {
	s.toldParts = toldParts{}
	all := map[string]toldUnit{}
	for _, kv := range kvs {
		var part map[string]toldUnit
		if err := json.Unmarshal(kv.Value, &part); err != nil {
			return fmt.Errorf("decode %s: %w", kv.Key, err)
		}
		s.toldParts[string(kv.Key)] = part
		maps.Copy(all, part)
	}
	if len(s.told.Units) == 0 { // otherwise an older controller has written last
		s.told.Units = all
	}
	return nil
}

// writes returns the writes after which the parts contain these units.
func (before toldParts) writes(units map[string]toldUnit) (out []clientv3.Op) {
	after := toldParts{}
	for name, unit := range units {
		node, _, _ := strings.Cut(name, "/")
		key := discovery.ToldUnitsPrefix + node
		if after[key] == nil {
			after[key] = map[string]toldUnit{}
		}
		after[key][name] = unit
	}
	for key, part := range after {
		if !maps.Equal(part, before[key]) {
			out = append(out, clientv3.OpPut(key, encode(part)))
		}
	}
	for key := range before {
		if after[key] == nil {
			out = append(out, clientv3.OpDelete(key))
		}
	}
	return out
}
