package bench

import (
	"fmt"
	"strconv"

	"devctl/internal/redis"
)

// Limits for each primary.
const (
	maxMemory = 128 << 20
	maxKeys   = 1000
	// window is how many bytes may be on their way to a primary, or to its replicas. Redis disconnects a replica that is too far behind.
	window = int64(MaxSize)
)

// Bytes that Redis needs in addition to the values.
const (
	keyOverhead    = 256
	clientOverhead = 128 << 10
)

// share is the load on one primary.
type share struct {
	address  string
	keys     [][]string // by client; all are in one slot
	replicas int64
}

// newShare returns a load that takes at most two thirds of the primary's free memory, and half of its free connections.
func newShare(p redis.Primary, size Size, wanted int, prefix string) (share, error) {
	if policy := p.Info["maxmemory_policy"]; policy != "noeviction" {
		return share{}, fmt.Errorf("the server at %s could evict keys: its maxmemory-policy is %q", p.Address, policy)
	}
	room := min(freeMemory(p.Info)*2/3, maxMemory)
	value := int64(size) * 5 / 4 // the allocator rounds up
	// During a SET, Redis has the old value, the new one, and a buffer for the next.
	perKey := value + keyOverhead
	perClient := 2*value + clientOverhead
	connections := (p.Info.Number("maxclients") - p.Info.Number("connected_clients")) / 2
	clients := max(1, min(int64(wanted), connections, window/int64(size)))
	clients = min(clients, room/(perKey+perClient))
	if clients < 1 {
		return share{}, ErrNoRoom
	}
	keys := max(clients, min((room-clients*perClient)/perKey, maxKeys))

	s := share{address: p.Address, keys: make([][]string, clients), replicas: p.Info.Number("connected_slaves")}
	prefix = redis.KeyIn(p.Slot, prefix)
	for n := range keys {
		s.keys[n%clients] = append(s.keys[n%clients], prefix+strconv.FormatInt(n, 10))
	}
	return s, nil
}

// writes returns how many values each client may write, so that the logs of all copies fit into these bytes of one disk. Half of them
// are left for a rewrite of the logs, and for the next size.
func (s share) writes(size Size, disk int64) int {
	return int(disk / 2 / (1 + s.replicas) / int64(len(s.keys)) / int64(size+keyOverhead))
}

// freeMemory returns the bytes that are left below maxmemory when the backlog for replicas is full.
func freeMemory(info redis.Fields) int64 {
	used := info.Number("used_memory") - info.Number("mem_not_counted_for_evict")
	if info.Number("repl_backlog_active") == 1 {
		used += max(0, info.Number("repl_backlog_size")-info.Number("repl_backlog_histlen"))
	}
	return info.Number("maxmemory") - used
}
