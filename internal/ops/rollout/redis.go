package rollout

import (
	"fmt"

	"devctl/api"
)

// slotsMove reports whether the number of shards is changing.
func slotsMove(st api.Status) bool { return st.Redis.Resharding != nil }

// shardMilestones returns how far the Redis Cluster has got with its number of shards.
func shardMilestones(st api.Status) []string {
	switch {
	case slotsMove(st):
		return []string{st.Redis.Resharding.String()}
	case st.Redis.State == "ok":
		return []string{fmt.Sprint(len(st.Redis.Shards), " shards work")}
	}
	return nil
}
