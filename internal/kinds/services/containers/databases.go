package containers

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/lists"
)

// databaseFolders are where well-known images keep files that only one process may write, and only in their order.
var databaseFolders = []string{
	"/var/lib/postgresql", "/var/lib/pgsql", "/var/lib/mysql", "/var/lib/mongodb", "/data/db", "/data/configdb", "/var/lib/redis", "/var/lib/valkey",
	"/var/lib/cassandra", "/var/lib/clickhouse", "/var/lib/influxdb", "/var/lib/influxdb2", "/var/lib/etcd", "/var/lib/rabbitmq", "/var/lib/kafka",
	"/var/lib/elasticsearch", "/usr/share/elasticsearch/data", "/usr/share/opensearch/data", "/opt/couchdb/data", "/var/opt/mssql", "/cockroach/cockroach-data",
	"/bitnami/postgresql", "/bitnami/mysql", "/bitnami/mariadb", "/bitnami/mongodb", "/bitnami/redis",
}

// databaseInData matches the images that keep theirs in /data.
var databaseInData = regexp.MustCompile(`(^|/)(redis|redis-stack|redis-stack-server|valkey|keydb|mongo|neo4j)(:|@|$)`)

// DatabaseIn returns the folder of a database that a container would have in a mount at target, or "".
func DatabaseIn(image string, environment map[string]*string, target string) string {
	known := slices.Clone(databaseFolders)
	if databaseInData.MatchString(image) {
		known = append(known, "/data")
	}
	within := func(inner, outer string) bool { return strings.HasPrefix(path.Clean(inner)+"/", path.Clean(outer)+"/") }
	if own := environment["PGDATA"]; own != nil && within(*own, target) {
		return path.Clean(target)
	}
	overlaps := func(folder string) bool {
		return within(target, folder) || within(folder, target) && path.Clean(target) != "/data" // many other images use /data
	}
	folder, _ := lists.Find(known, overlaps)
	return folder
}

// DatabaseVolumes returns the names of the volumes in which a service writes the files of a well-known database.
func DatabaseVolumes(s api.Service) (names []string) {
	data, hasData := s.Environment["PGDATA"]
	environment := map[string]*string{}
	if hasData {
		environment["PGDATA"] = &data
	}

	unknown := hasData && !path.IsAbs(data) // a placeholder hides it
	for _, v := range s.Volumes {
		if !v.ReadOnly && (unknown || DatabaseIn(s.Outline().Image, environment, v.Target) != "") {
			names = append(names, v.Name)
		}
	}
	return names
}
