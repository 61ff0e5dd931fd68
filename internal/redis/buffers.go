package redis

import "fmt"

// OutputLimit is the setting that disconnects clients which do not read their replies.
const OutputLimit = "client-output-buffer-limit"

// SubscriberLimit returns its value for the subscribers of a Redis with this many bytes of memory. What they have not
// read counts as data. With Redis' own 32 MiB each, a few stalled ones would evict all keys, or block all writes.
func SubscriberLimit(memory int64) string {
	const mib = 1 << 20
	hard := min(max(memory/16, mib), 32*mib)
	return fmt.Sprintf("pubsub %d %d 60", hard, min(hard, 8*mib))
}
