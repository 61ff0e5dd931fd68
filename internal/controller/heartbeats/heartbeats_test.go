package heartbeats

import (
	"encoding/json"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/controller/controllertest"
	"devctl/internal/etcd/discovery"
)

func TestMeter(t *testing.T) {
	t.Parallel()
	m, now := NewMonitor(controllertest.Noon), controllertest.Noon
	for i, step := range []struct {
		bytes, times int // size and number of data-1's writes
		want         []string
	}{
		{4000, 10, nil}, // heartbeats
		{8000, 70, []string{"data-1"}},
		{0, 4000, []string{"data-1"}},
		{0, 0, nil},
	} {
		for range step.times {
			m.Count("data-1", make([]byte, step.bytes))
		}
		m.Count("data-2", make([]byte, 4000))
		known := []string{"data-9"}
		if got := m.Floods(known, now.Add(floodSpan-1)); !slices.Equal(got, known) {
			t.Errorf("step %d: before the span is over %v flood, want those that are known", i, got)
		}
		now = now.Add(floodSpan)
		if got := m.Floods(known, now); !slices.Equal(got, step.want) {
			t.Errorf("step %d: %v flood, want %v", i, got, step.want)
		}
	}
}

func TestClocks(t *testing.T) {
	t.Parallel()
	names := []string{"main-1", "main-2", "main-3", "data-1"}
	for name, tc := range map[string]struct {
		beats  [][]time.Duration // how far each node's clock is ahead of the leader's, in each round
		before map[string]time.Duration
		want   map[string]time.Duration
	}{
		"all are right":            {beats: [][]time.Duration{{0, -time.Second, -2 * time.Second, 0}}},
		"an hour ahead":            {beats: [][]time.Duration{{0, 0, 0, time.Hour}}, want: map[string]time.Duration{"data-1": time.Hour}},
		"an hour behind":           {beats: [][]time.Duration{{0, 0, 0, -time.Hour}}, want: map[string]time.Duration{"data-1": -time.Hour}},
		"the leader's":             {beats: [][]time.Duration{{0, -time.Hour, -time.Hour, -time.Hour}}, want: map[string]time.Duration{"main-1": time.Hour}},
		"one late heartbeat":       {beats: [][]time.Duration{{0, 0, 0, 0}, {0, 0, 0, -time.Minute}}},
		"it jumps":                 {beats: [][]time.Duration{{0, 0, 0, 0}, {0, 0, 0, time.Minute}}, want: map[string]time.Duration{"data-1": time.Minute}},
		"it jumps, and is set":     {beats: [][]time.Duration{{0, 0, 0, time.Minute}, {0, 0, 0, 0}, {0, 0, 0, 0}}},
		"nearly as it was":         {beats: [][]time.Duration{{0, 0, 0, time.Hour}}, before: map[string]time.Duration{"data-1": time.Hour - time.Second}, want: map[string]time.Duration{"data-1": time.Hour - time.Second}},
		"most have not been heard": {beats: [][]time.Duration{{0, time.Hour}}, before: map[string]time.Duration{"main-2": time.Hour}, want: map[string]time.Duration{"main-2": time.Hour}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := NewMonitor(time.Time{})
			var nodes []api.NodeRecord
			for _, n := range names {
				nodes = append(nodes, api.NodeRecord{Name: n})
			}
			for _, ahead := range tc.beats {
				for i := range ahead {
					nodes[i].LastHeartbeat = controllertest.Noon.Add(ahead[i])
					c.Hear(nodes[i], controllertest.Noon)
				}
			}
			if diff := cmp.Diff(tc.want, c.Wrong(nodes, tc.before)); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}

// TestMatters checks that only a heartbeat without news does not wake the leader.
func TestMatters(t *testing.T) {
	t.Parallel()
	beats := map[string]string{}
	record := api.NodeRecord{Identity: controllertest.Node(api.RoleData, 1, 100), LastHeartbeat: controllertest.Noon,
		Redis: []api.RedisInstance{{Shard: 1, Role: "primary", Offset: 7}}}
	event := func(kind mvccpb.Event_EventType, key string, value any) *clientv3.Event {
		text, err := json.Marshal(value)
		if err != nil {
			t.Fatal(err)
		}
		return &clientv3.Event{Type: kind, Kv: &mvccpb.KeyValue{Key: []byte(key), Value: text}}
	}
	key := discovery.NodeKey("data-1")
	steps := []struct {
		name  string
		event func() *clientv3.Event
		want  bool
	}{
		{"first", func() *clientv3.Event { return event(mvccpb.PUT, key, record) }, true},
		{"same", func() *clientv3.Event { return event(mvccpb.PUT, key, record) }, false},
		{"later", func() *clientv3.Event {
			record.LastHeartbeat = controllertest.Noon.Add(time.Second)
			record.Redis = []api.RedisInstance{{Shard: 1, Role: "primary", Offset: 8}}
			return event(mvccpb.PUT, key, record)
		}, false},
		{"failover", func() *clientv3.Event {
			record.Redis = []api.RedisInstance{{Shard: 1, Role: "replica", Offset: 8}}
			return event(mvccpb.PUT, key, record)
		}, true},
		{"gone", func() *clientv3.Event { return event(mvccpb.DELETE, key, nil) }, true},
		{"back", func() *clientv3.Event { return event(mvccpb.PUT, key, record) }, true},
		{"a unit", func() *clientv3.Event {
			record.Units = []api.UnitStatus{{Name: "redis-1.service"}}
			return event(mvccpb.PUT, key, record)
		}, true},
		{"no record", func() *clientv3.Event { return event(mvccpb.PUT, key, "nonsense") }, true},
	}
	for _, s := range steps {
		if got := Matters(beats, s.event()); got != s.want {
			t.Errorf("%s: got %v, want %v", s.name, got, s.want)
		}
	}
}
