package redis

import (
	"context"
	"fmt"
	"strings"

	"devctl/internal/base/metric"
)

// Measure adds the metrics of the server at an address (host:port).
func Measure(ctx context.Context, address string, creds Credentials, to metric.Subject) error {
	info, err := Info(ctx, address, creds)
	if err != nil {
		return err
	}
	for _, m := range []struct{ field, name, help string }{
		{"maxmemory", "devctl_redis_memory_limit_bytes", "Memory from which on Redis refuses writes or evicts keys."},
		{"connected_clients", "devctl_redis_clients", "Open connections of clients."},
		{"rejected_connections", "devctl_redis_rejected_connections_total", "Connections above the limit."},
		{"total_commands_processed", "devctl_redis_commands_total", "Commands, including those of devctl."},
		{"keyspace_hits", "devctl_redis_hits_total", "Reads of keys that exist."},
		{"keyspace_misses", "devctl_redis_misses_total", "Reads of keys that do not exist."},
		{"expired_keys", "devctl_redis_expired_keys_total", "Keys that have expired."},
		{"evicted_keys", "devctl_redis_evicted_keys_total", "Keys that were deleted to make room."},
	} {
		to.Add(m.name, m.help, float64(info.Number(m.field)))
	}
	to.Add("devctl_redis_memory_used_bytes", "Memory that counts towards the limit.", float64(info.Used()))
	to.AddBool("devctl_redis_evicts", "Whether it can evict keys to make room.", info.canEvict())
	to.Add("devctl_redis_keys", "Keys in all databases.", float64(info.allKeys()))
	to.AddBool("devctl_redis_primary", "Whether this copy is the primary.", info["role"] == "master")
	return nil
}

// allKeys adds up lines like db0:keys=3,expires=0.
func (f Fields) allKeys() (sum int64) {
	for name, value := range f {
		if !strings.HasPrefix(name, "db") {
			continue
		}
		var keys int64
		_, _ = fmt.Sscanf(value, "keys=%d", &keys) // any other field counts as 0
		sum += keys
	}
	return sum
}
