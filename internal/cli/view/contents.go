package view

import (
	"strings"

	"devctl/internal/ops"
)

// Contents says what a backup has: "3 keys and 1 volume".
func Contents(keys int64, volumes, postgres int) string {
	var parts []string
	if keys > 0 || volumes+postgres == 0 {
		parts = append(parts, KeyCount(keys))
	}
	if volumes > 0 {
		parts = append(parts, ops.Count(volumes, "volume", "volumes"))
	}
	if postgres > 0 {
		parts = append(parts, ops.Count(postgres, "PostgreSQL server", "PostgreSQL servers"))
	}
	return strings.Replace(strings.Join(parts, " and "), " and ", ", ", max(len(parts)-2, 0))
}
