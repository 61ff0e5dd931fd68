package view

import "devctl/internal/ops"

// Contents says what a backup has: "3 keys and 1 volume".
func Contents(keys int64, volumes int) string {
	switch text := ops.Count(volumes, "volume", "volumes"); {
	case volumes == 0:
		return KeyCount(keys)
	case keys == 0:
		return text
	default:
		return KeyCount(keys) + " and " + text
	}
}
