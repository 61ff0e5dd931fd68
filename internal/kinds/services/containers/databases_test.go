package containers

import (
	"testing"

	"devctl/api"
)

func TestStoreIn(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		image, target, pgdata string
		engine                string
		database              bool
	}{
		{image: "mariadb:11", target: "/var/lib/mysql", engine: "MariaDB", database: true},
		{image: "registry.test:5000/team/mysql@sha256:12", target: "/var/lib/mysql/", engine: "MySQL", database: true},
		{image: "own", target: "/var/lib/mysql", engine: "MySQL", database: true},
		{image: "own", target: "/srv", pgdata: "/srv/pg", engine: "PostgreSQL", database: true},
		{image: "own", target: "/srv", pgdata: "${secret:app-db.PGDATA}", engine: "PostgreSQL", database: true},
		{image: "postgres", target: "/dumps", pgdata: "/srv/pg"},
		{image: "mongo:8", target: "/data", engine: "MongoDB", database: true},
		{image: "valkey/valkey:9", target: "/data", engine: "Redis", database: true},
		{image: "timescale/timescaledb-ha:pg17", target: "/home/postgres/pgdata/data", engine: "PostgreSQL", database: true},
		{image: "linuxserver/mariadb", target: "/config", engine: "MariaDB", database: true},
		{image: "influxdb:3-core", target: "/var/lib/influxdb3", engine: "InfluxDB", database: true},
		{image: "bitnami/rabbitmq", target: "/bitnami/rabbitmq/mnesia", engine: "RabbitMQ", database: true},
		{image: "bitnami/elasticsearch", target: "/bitnami/elasticsearch/data", engine: "Elasticsearch", database: true},
		{image: "bitnami/opensearch", target: "/bitnami/opensearch/data", engine: "OpenSearch", database: true},
		{image: "bitnami/clickhouse", target: "/bitnami/clickhouse", engine: "ClickHouse", database: true},
		{image: "bitnami/valkey", target: "/bitnami/valkey/data", engine: "Redis", database: true},
		{image: "bitnami/etcd", target: "/bitnami/etcd", engine: "etcd", database: true},
		{image: "bitnami/couchdb", target: "/bitnami/couchdb", engine: "CouchDB", database: true},
		{image: "bitnami/kafka", target: "/bitnami", engine: "Kafka", database: true},
		{image: "bitnami/cassandra", target: "/bitnami", engine: "Cassandra", database: true},
		{image: "bitnami/neo4j", target: "/bitnami", engine: "Neo4j", database: true},
		{image: "own", target: "/config"},
		{image: "mongo-express", target: "/data"},
		{image: "gitea/gitea:1", target: "/data", engine: "Gitea"},
		{image: "gitea/gitea:1", target: "/data/gitea/attachments"},
		{image: "own", target: "/var/lib/gitea", engine: "Gitea"},
		{image: "forgejo/forgejo:13-rootless", target: "/var/lib/gitea", engine: "Forgejo"},
		{image: "gerritcodereview/gerrit", target: "/var/gerrit/git", engine: "Gerrit"},
	} {
		s := api.Service{Image: tc.image}
		if tc.pgdata != "" {
			s.Environment = map[string]string{"PGDATA": tc.pgdata}
		}

		store, _ := StoreIn(s, api.Volume{Target: tc.target})
		_, database := DatabaseIn(s, api.Volume{Target: tc.target})
		if store.Name != tc.engine || database != tc.database {
			t.Errorf("%+v: the engine is %q, and database is %t", tc, store.Name, database)
		}
	}
}
