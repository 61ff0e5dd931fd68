// Package cluster manages a Redis Cluster. Files renders the configuration of one member, Check reports its status, and
// Keeper forms the cluster and keeps it healthy. Mover changes the number of its shards.
//
// Rendering and planning never talk to Redis.
package cluster

import (
	"fmt"
	"strings"

	"devctl/internal/base/lists"
	"devctl/internal/redis"
)

// slotRange is a range of hash slots, both ends included.
type slotRange struct{ first, last int }

func (r slotRange) String() string {
	if r.first == r.last {
		return fmt.Sprint(r.first)
	}
	return fmt.Sprintf("%d-%d", r.first, r.last)
}

// shardRange returns the initial slots of the given shard (1-based). All shards get nearly the same number.
func shardRange(shard, shards int) slotRange {
	return slotRange{(shard - 1) * redis.SlotCount / shards, shard*redis.SlotCount/shards - 1}
}

// formatSlots formats ranges as text, such as 0-5460,8000.
func formatSlots(ranges []slotRange) string {
	texts := lists.Map(ranges, slotRange.String)
	return strings.Join(texts, ",")
}
