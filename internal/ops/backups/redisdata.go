package backups

import "devctl/api"

// holdsKeys reports whether a stack has a Redis Cluster, or a Redis server that belongs into backups.
func holdsKeys(st api.Status, now api.Assigned) bool {
	return len(st.Redis.Shards)+len(partsWithKeys(now)) > 0
}
