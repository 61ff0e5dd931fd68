// Package redis has what the Redis Cluster and the Redis servers share: a small client, INFO and metrics, copying and
// restoring data, and the repair of append-only files. Packages cluster and sentinel build on it.
package redis

// UID and GID of Redis in its container, and of its files on the node. The image sets the same numbers.
const (
	UID = 7100
	GID = 7100
)
