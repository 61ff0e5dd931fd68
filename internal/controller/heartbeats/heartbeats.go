// Package heartbeats finds the heartbeats with news, the wrong clocks, and the nodes that write too much.
package heartbeats

import (
	"encoding/json"
	"maps"
	"slices"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds/kind"
)

// Matters reports whether an event is more than another heartbeat of an unchanged node.
func Matters(beats map[string]string, e *clientv3.Event) bool {
	key := string(e.Kv.Key)
	if e.Type == mvccpb.DELETE {
		delete(beats, key)
		return true
	}
	var r api.NodeRecord
	if json.Unmarshal(e.Kv.Value, &r) != nil || r.Name == "" || key != discovery.NodeKey(r.Name) {
		return true
	}
	r.ClearCounters()
	text, err := json.Marshal(r)
	if err != nil || beats[key] == string(text) {
		return err != nil
	}
	beats[key] = string(text)
	return true
}

const (
	// floodSpan is the time over which a node's writes are counted.
	floodSpan = 30 * time.Second
	// floodRate is how many bytes per second are too many. A heartbeat is a few KB every 3 s, and etcd's gates let a node
	// write several times this rate.
	floodRate = 16 << 10
	// writeOverhead is the cost of a write in addition to its value, in bytes.
	writeOverhead = 128
)

// Monitor measures the heartbeats when they arrive.
type Monitor struct {
	mu      sync.Mutex
	since   time.Time
	written map[string]int // bytes since then, by node
	// ahead is how far each node's clock is ahead of this controller's, in the last two heartbeats.
	ahead map[string][2]time.Duration
}

// NewMonitor returns a monitor that counts from now on.
func NewMonitor(now time.Time) *Monitor {
	return &Monitor{since: now, written: map[string]int{}, ahead: map[string][2]time.Duration{}}
}

// Forget drops what is known about a node's former machine.
func (m *Monitor) Forget(node string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.written, node)
	delete(m.ahead, node)
}

// Count records that a node has written its record.
func (m *Monitor) Count(node string, value []byte) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.written[node] += writeOverhead + len(value)
}

// Floods returns the nodes that write too much, sorted. Until a span is over, it returns the known ones.
func (m *Monitor) Floods(known []string, now time.Time) []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	span := now.Sub(m.since)
	if span < floodSpan {
		return known
	}
	maps.DeleteFunc(m.written, func(_ string, bytes int) bool { return float64(bytes) < floodRate*span.Seconds() })
	found := slices.Sorted(maps.Keys(m.written))
	m.since, m.written = now, map[string]int{}
	return found
}

// Hear records a heartbeat that arrives now.
func (m *Monitor) Hear(r api.NodeRecord, now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	ahead := r.LastHeartbeat.Sub(now)
	last, known := m.ahead[r.Name]
	if !known {
		last[0] = ahead
	}
	m.ahead[r.Name] = [2]time.Duration{ahead, last[0]}
}

// Wrong returns how far the wrong clocks are ahead of most others, by node. The value is negative if a clock is behind.
// Correct clocks are left out. So a leader whose own clock is wrong reports itself. before is the last result. A value
// that has hardly changed stays the same.
func (m *Monitor) Wrong(nodes []api.NodeRecord, before map[string]time.Duration) map[string]time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	ahead := map[string]time.Duration{}
	for _, n := range nodes {
		if two, heard := m.ahead[n.Name]; heard {
			ahead[n.Name] = max(two[0], two[1]) // a late heartbeat makes a clock look slow
		}
	}
	if len(ahead)*2 <= len(nodes) {
		return before // this controller was just elected
	}
	var out map[string]time.Duration
	sorted := slices.Sorted(maps.Values(ahead))
	for name := range ahead {
		off := (ahead[name] - sorted[(len(sorted)-1)/2]).Round(time.Second)
		if off.Abs() < kind.ClockError {
			continue
		}
		if out == nil {
			out = map[string]time.Duration{}
		}
		out[name] = off
		if last, known := before[name]; known && (off-last).Abs() <= time.Second {
			out[name] = last
		}
	}
	return out
}
