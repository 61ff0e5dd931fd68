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
func (t *Taker) SaveLatest(cluster state.State) error {
	lacksValue := func(secret string) bool { return cluster.Secrets[secret] == "" }
	keepers := slices.DeleteFunc(slices.Clone(t.Keepers), func(keeper kind.Keeper) bool {
		return keeper.Latest == nil || slices.ContainsFunc(keeper.Secrets, lacksValue)
	})

	before := t.wanted.Swap(cluster.Deployment)
	if before != nil && cluster.Deployment != nil && before.Backups != cluster.Deployment.Backups {
		t.saved = nil // the place may be a new one
	}
	_, snapshots := t.Places.Of(cluster.Deployment)
	if snapshots == nil || len(keepers) == 0 {
		return nil
	}
	place, local := snapshots.(restorable)
	if !local {
		place = &t.outbox
	}

	version := latestVersion(cluster, keepers)
	if maps.Equal(version, t.saved) {
		return nil
	}

	if err := place.SetLatest(latestKeys(cluster, keepers, version)); err != nil {
		return fmt.Errorf("store the latest keys next to the snapshots: %w", err)
	}
	t.saved = version
	return nil
}

// latestVersion returns the keys that may be among the latest, with their values. The hash stands for an assignment.
func latestVersion(cluster state.State, keepers []kind.Keeper) map[string]string {
	version := map[string]string{}
	for _, keeper := range keepers {
		text, _ := json.Marshal(cluster.Values[keeper.Key.String()]) // it was stored as JSON
		version[keeper.Key.String()] = string(text)
		for _, name := range keeper.Secrets {
			version[discovery.SecretKey(name)] = cluster.Secrets[name]
		}
	}
	for name, location := range cluster.Volumes {
		version[discovery.VolumeKey(name)] = location
	}
	for _, a := range cluster.Assignments {
		version[discovery.AssignmentKey(a.Node, a.Unit)] = a.Hash
	}
	return version
}

// latestKeys returns the keys of version that match latestPattern, with whole assignments and their shared files.
func latestKeys(cluster state.State, keepers []kind.Keeper, version map[string]string) snapshot.Latest {
	pattern := regexp.MustCompile(latestPattern(keepers))
	keys := maps.Clone(version)
	maps.DeleteFunc(keys, func(key, _ string) bool { return !pattern.MatchString(key) })

	contents := api.Contents{}
	for _, a := range cluster.Assignments {
		key := discovery.AssignmentKey(a.Node, a.Unit)
		if _, wanted := keys[key]; wanted {
			a.Summaries = true
			keys[key] = state.Encode(contents.Take(a))
		}
	}
	for hash, content := range contents {
		keys[discovery.SharedKey(hash)] = discovery.EncodeContent(content)
	}

	return snapshot.Latest{Pattern: pattern.String(), Values: keys}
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
