package compose

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"devctl/api"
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

// databaseIn returns the folder of a database that a service would have in a mount at target, or "".
func databaseIn(s types.ServiceConfig, target string) string {
	known := slices.Clone(databaseFolders)
	if databaseInData.MatchString(s.Image) {
		known = append(known, "/data")
	}
	within := func(inner, outer string) bool { return strings.HasPrefix(path.Clean(inner)+"/", path.Clean(outer)+"/") }
	if own := s.Environment["PGDATA"]; own != nil && within(*own, target) {
		return path.Clean(target)
	}
	if at := slices.IndexFunc(known, func(folder string) bool { return within(target, folder) }); at >= 0 {
		return known[at]
	}
	return ""
}

// addFolder gives a service a replicated folder.
func (l *reader) addFolder(out *Service, s types.ServiceConfig, m mount, v api.Volume) {
	if folder := databaseIn(s, m.Target); folder != "" {
		l.report(m.key(), "has the replicated folder %s in %s, where a database keeps its files. Copying them one by one would damage it: "+
			"remove `replicated` from the volume, or use the database's own replication", m.Source, folder)
	}
	out.Folders = append(out.Folders, v)
}
