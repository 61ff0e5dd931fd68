package redis

import "strings"

// FullServerPercent is the share of its memory from which on a server counts as full. It refuses writes before it shows
// 100, because the buffers of its clients count too.
const FullServerPercent = 95

// Used returns the memory that counts towards the limit.
func (f Fields) Used() int64 { return f.Number("used_memory") - f.Number("mem_not_counted_for_evict") }

// Full reports whether a server has almost no free memory, and cannot make room.
func (f Fields) Full() bool {
	limit := f.Number("maxmemory")
	return limit > 0 && f.Used() > limit*FullServerPercent/100 && !f.canEvict()
}

// canEvict reports whether the server's policy lets it delete some of its keys.
func (f Fields) canEvict() bool {
	policy := f["maxmemory_policy"]
	if !strings.HasPrefix(policy, "volatile-") {
		return strings.HasPrefix(policy, "allkeys-")
	}
	for name, value := range f {
		if strings.HasPrefix(name, "db") && !strings.Contains(value, ",expires=0,") {
			return true
		}
	}
	return false
}
