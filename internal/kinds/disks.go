package kinds

import (
	"strings"

	"devctl/api"
	"devctl/internal/kinds/postgres/postgresservers"
)

// DiskUser returns the user's name for a part of a disk that belongs to a database or to the monitoring, and how to
// shrink it. For other parts, both are empty.
func DiskUser(part api.DiskPart) (name, shrink string) {
	server, _, _ := strings.Cut(part.Name, "_") // no server's name has one
	switch {
	case part.Kind == api.DiskVolume && postgresservers.IsVolume(part.Name):
		return "PostgreSQL server " + server, "drop or truncate a table: devctl postgres connect " + server
	case part.Kind == api.DiskVolume && api.IsCopyVolume(part.Name):
		return "Redis server " + server, "delete keys, which shrinks its file at the next AOF rewrite: devctl redis connect " + server
	case part.Kind == api.DiskData && strings.HasPrefix(part.Name, "redis"):
		return "the Redis Cluster", "delete keys, which shrinks its file at the next AOF rewrite: devctl redis send DEL KEY"
	case part.Kind == api.DiskData && part.Name+".service" == api.PrometheusUnit:
		return "metrics", "" // their space is fixed
	}
	return "", ""
}
