package snapshots

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/controller/controllertest"
	"devctl/internal/controller/store"
	"devctl/internal/etcd/discovery"
	"devctl/internal/etcd/snapshot"
	"devctl/internal/kinds"
	"devctl/internal/kinds/kind"
	"devctl/units"
)

func TestSnapshotDue(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		age            time.Duration
		taken, changed bool
		want           bool
	}{
		"nothing has changed":   {14 * time.Minute, true, false, false},
		"nothing, for too long": {15 * time.Minute, true, false, true},
		"a change":              {11 * time.Second, true, true, true},
		"a change, too soon":    {9 * time.Second, true, true, false},
		"a new leader":          {time.Second, false, true, true},
		"a change never done":   {15 * time.Minute, false, false, true},
		"a change not yet done": {time.Minute, false, false, false},
	} {
		if got := snapshotDue(tc.age, tc.taken, tc.changed); got != tc.want {
			t.Errorf("%s: %v, want %v", name, got, tc.want)
		}
	}
}

// TestWhatCausesASnapshot checks that runs do not push out the snapshots of other changes, and that a volume does not wait.
func TestWhatCausesASnapshot(t *testing.T) {
	t.Parallel()
	l := controllertest.Lead(t)
	for _, tc := range []struct {
		key             string
		changed, urgent bool
	}{
		{discovery.DeploymentKey, true, false},
		{discovery.AssignmentKey("worker-1", "app-web-1.service"), true, false},
		{discovery.AssignmentKey("worker-1", units.RunName("tidy", "7")), false, false},
		{discovery.VolumeKey("data"), false, true},
	} {
		put, err := l.Etcd.Put(t.Context(), tc.key, "{}")
		if err != nil {
			t.Fatal(err)
		}
		before := put.Header.Revision - 1
		if changed, urgent, err := changedAt(t.Context(), l.Store, before); err != nil || changed > before != tc.changed || urgent > before != tc.urgent {
			t.Errorf("%s after revision %d: changed at %d, urgent at %d, %v", tc.key, before, changed, urgent, err)
		}
	}
}

// lastKeys remembers the keys that are stored next to the snapshots.
type lastKeys struct {
	Place
	snapshot.Latest
}

func (l *lastKeys) SetLatest(keys snapshot.Latest) error {
	l.Latest = keys
	return nil
}

func TestLatestKeys(t *testing.T) {
	t.Parallel()
	s, place := controllertest.WholeState(), &lastKeys{}
	keepers := kinds.Keepers(kind.Controller{Log: slog.New(slog.DiscardHandler)})
	l := &Taker{Term: &store.Term{Store: &store.Store{Keepers: keepers}}, Places: Places{Snapshots: place}}
	if err := l.SaveLatest(s); err != nil || len(place.Values) != 2 || place.Values[kind.Backups.String()] == "" { // and the maintenance mode
		t.Errorf("before the first server it stores %+v: %v", place.Latest, err)
	}
	s.Secrets = map[string]string{api.SecretServers: "secret"}
	s.Volumes = map[string]string{"cache_redis": "w", "cache_redis-12": "w", "shop_redis_data": "w", "my_shop_redis": "w"}
	for _, unit := range []string{"app-cache_redis-1", "sentinel", "services-proxy", "app-web-1"} {
		s.Assignments = append(s.Assignments, api.Assignment{Node: "w", Unit: unit + ".service"})
	}
	if err := l.SaveLatest(s); err != nil {
		t.Fatal(err)
	}
	got := strings.ReplaceAll(strings.Join(slices.Sorted(maps.Keys(place.Values)), " "), "/devctl/v1/", "")
	want := "assignments/w/app-cache_redis-1.service assignments/w/sentinel.service assignments/w/services-proxy.service " +
		"backups maintenance-mode secrets/app-_redis servers volumes/cache_redis volumes/cache_redis-12"
	if got != want || !json.Valid([]byte(place.Values[discovery.AssignmentKey("w", "sentinel.service")])) {
		t.Errorf("it stores %v, want %s", place.Values, want)
	}
}

type countingBucket struct {
	Place
	puts int
	err  error
}

func (b *countingBucket) PutLatest(context.Context, snapshot.Latest) error {
	b.puts++
	return b.err
}

func TestOutbox(t *testing.T) {
	t.Parallel()
	var o outbox
	bucket := &countingBucket{}
	for i, step := range []struct {
		value string
		err   error
		puts  int
	}{{"a", nil, 1}, {"a", nil, 1}, {"b", errors.New("no answer"), 2}, {"a", nil, 3}, {"b", nil, 4}} {
		bucket.err = step.err
		_ = o.SetLatest(snapshot.Latest{Values: map[string]string{"key": step.value}})
		if err := o.send(t.Context(), bucket); !errors.Is(err, step.err) || bucket.puts != step.puts {
			t.Errorf("step %d: %d uploads, %v", i+1, bucket.puts, err)
		}
	}
}
