package snapshots

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"

	"devctl/api"
	"devctl/internal/controller/state"
	"devctl/internal/etcd/discovery"
	"devctl/internal/etcd/snapshot"
	"devctl/internal/kinds/kind"
)

// restorable is a place for snapshots that takes the latest keys at once.
type restorable interface {
	SetLatest(snapshot.Latest) error
}

// latestPattern returns a regular expression for the keys that a restore must not take from a snapshot. See kind.Latest.
func latestPattern(keepers []kind.Keeper) string {
	var keys []string
	for _, k := range keepers {
		keys = append(keys, k.Key.String(), discovery.VolumeKey("("+k.Latest.Volumes+")"), discovery.AssignmentKey(".*", "("+k.Latest.Units+")"))
		if k.Latest.Dropped != "" { // SaveLatest has no values for them
			keys = append(keys, k.Latest.Dropped)
		}
		for _, name := range k.Secrets {
			keys = append(keys, discovery.SecretKey(name))
		}
	}
	return "^(" + strings.Join(keys, "|") + ")$"
}

// SaveLatest stores these keys next to the snapshots, if they have changed.
func (t *Taker) SaveLatest(s state.State) error {
	keepers := slices.DeleteFunc(slices.Clone(t.Keepers), func(k kind.Keeper) bool {
		return k.Latest == nil || slices.ContainsFunc(k.Secrets, func(name string) bool { return s.Secrets[name] == "" })
	})
	before := t.wanted.Swap(s.Deployment)
	if before != nil && s.Deployment != nil && before.Backups != s.Deployment.Backups {
		t.saved = nil // the place may be a new one
	}
	_, snapshots := t.Places.Of(s.Deployment)
	if snapshots == nil || len(keepers) == 0 {
		return nil
	}
	place, local := snapshots.(restorable)
	if !local {
		place = &t.outbox
	}
	version := map[string]string{}
	for _, k := range keepers {
		text, _ := json.Marshal(s.Values[k.Key.String()]) // it was stored as JSON
		version[k.Key.String()] = string(text)
		for _, name := range k.Secrets {
			version[discovery.SecretKey(name)] = s.Secrets[name]
		}
	}
	for name, location := range s.Volumes {
		version[discovery.VolumeKey(name)] = location
	}
	for _, a := range s.Assignments {
		version[discovery.AssignmentKey(a.Node, a.Unit)] = a.Hash
	}
	if maps.Equal(version, t.saved) {
		return nil
	}
	pattern, keys := regexp.MustCompile(latestPattern(keepers)), maps.Clone(version)
	maps.DeleteFunc(keys, func(key, _ string) bool { return !pattern.MatchString(key) })
	contents := api.Contents{}
	for _, a := range s.Assignments {
		key := discovery.AssignmentKey(a.Node, a.Unit)
		if _, wanted := keys[key]; wanted {
			a.Summaries = true
			keys[key] = state.Encode(s.ForEtcd(a, contents))
		}
	}
	for hash, content := range contents {
		keys[discovery.SharedKey(hash)] = discovery.EncodeContent(content)
	}
	if err := place.SetLatest(snapshot.Latest{Pattern: pattern.String(), Values: keys}); err != nil {
		return fmt.Errorf("store the latest keys next to the snapshots: %w", err)
	}
	t.saved = version
	return nil
}

// remoteSnapshots is a place for snapshots behind a network.
type remoteSnapshots interface {
	PutLatest(context.Context, snapshot.Latest) error
}

// outbox takes the latest keys from the leader's passes to a remote place. A pass must not wait for a bucket.
type outbox struct {
	keys atomic.Pointer[snapshot.Latest]

	sent *snapshot.Latest // only send uses it
}

// SetLatest implements restorable.
func (o *outbox) SetLatest(keys snapshot.Latest) error {
	o.keys.Store(&keys)
	return nil
}

// send uploads the keys if they have changed.
func (o *outbox) send(ctx context.Context, to Place) error {
	keys := o.keys.Load()
	remote, is := to.(remoteSnapshots)
	if !is || keys == nil || o.sent != nil && maps.Equal(o.sent.Values, keys.Values) {
		return nil
	}
	o.sent = nil // a request that fails may still arrive
	if err := remote.PutLatest(ctx, *keys); err != nil {
		return fmt.Errorf("store the latest keys next to the snapshots: %w", err)
	}
	o.sent = keys
	return nil
}
