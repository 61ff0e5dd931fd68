package containers

// Engine is a well-known program with files that only one process may write, and only in their order.
type Engine struct {
	Name string
	// Images are the names of its images, without registry, owner and tag.
	Images []string
	// Folders are its data directories in any image. OwnFolders only count in its Images, because others use them too.
	Folders    []string
	OwnFolders []string
	// Servers are the programs that open these directories.
	Servers []string
	// DirectoryOption gives them another directory, or is "".
	DirectoryOption string
	// Passwords are the variables that only work on an empty directory. See IsPassword.
	Passwords []string
	// InitScripts means that its images fill an empty directory from scripts, and take any other one for complete.
	InitScripts bool
	// NamedAfterHost means that it only finds its data under the hostname with which it has written them.
	NamedAfterHost bool
	// MapsMemory means that it does not start with the kernel's default for vm.max_map_count.
	MapsMemory bool
	// Client is a shell script that runs its client in its container, or "". See ClientCommand.
	Client string
	// Managed is the key of x-devctl with which devctl runs such a database, or "".
	Managed string
	// Repositories means that the files are Git's. They cannot be replicated, but no other rule for databases applies.
	Repositories bool
}

// mysqlPasswords are those of MySQL and MariaDB, whose images read each other's.
var mysqlPasswords = []string{
	"MYSQL_ROOT_PASSWORD", "MYSQL_PASSWORD",
	"MARIADB_ROOT_PASSWORD", "MARIADB_PASSWORD", "MARIADB_ROOT_PASSWORD_HASH", "MARIADB_PASSWORD_HASH",
}

// engines is all that devctl knows about them. If no image decides, a directory belongs to the first that lists it.
var engines = []Engine{
	{
		Name:            "PostgreSQL",
		Images:          []string{"postgres", "postgresql", "postgis", "pgvector", "timescaledb", "timescaledb-ha"},
		Folders:         []string{"/var/lib/postgresql", "/var/lib/pgsql", "/bitnami/postgresql", "/home/postgres/pgdata"},
		Servers:         []string{"postgres", "postmaster", "pg_ctl"},
		Passwords:       []string{"POSTGRES_PASSWORD", "POSTGRESQL_PASSWORD", "POSTGRESQL_POSTGRES_PASSWORD"},
		DirectoryOption: "-D",
		InitScripts:     true,
		Client:          postgresClient,
		Managed:         "postgres",
	},
	{
		Name:            "MySQL",
		Images:          []string{"mysql", "mysql-server", "percona", "percona-server"},
		Folders:         []string{"/var/lib/mysql", "/bitnami/mysql"},
		Servers:         []string{"mysqld", "mysqld_safe", "mariadbd", "mariadbd-safe"},
		Passwords:       mysqlPasswords,
		DirectoryOption: "--datadir",
		InitScripts:     true,
		Client:          mysqlClient,
	},
	{
		Name:            "MariaDB",
		Images:          []string{"mariadb"},
		Folders:         []string{"/var/lib/mysql", "/bitnami/mariadb"},
		OwnFolders:      []string{"/config"},
		Servers:         []string{"mariadbd", "mariadbd-safe", "mysqld", "mysqld_safe"},
		Passwords:       mysqlPasswords,
		DirectoryOption: "--datadir",
		InitScripts:     true,
		Client:          mysqlClient,
	},
	{
		Name:            "MongoDB",
		Images:          []string{"mongo", "mongodb", "mongodb-community-server"},
		Folders:         []string{"/var/lib/mongodb", "/data/db", "/data/configdb", "/bitnami/mongodb"},
		OwnFolders:      []string{"/data"},
		Servers:         []string{"mongod"},
		Passwords:       []string{"MONGO_INITDB_ROOT_PASSWORD", "MONGODB_INITDB_ROOT_PASSWORD", "MONGODB_ROOT_PASSWORD"},
		DirectoryOption: "--dbpath",
		InitScripts:     true,
		Client:          mongoClient,
	},
	{
		Name:       "Redis",
		Images:     []string{"redis", "redis-stack", "redis-stack-server", "valkey", "keydb"},
		Folders:    []string{"/var/lib/redis", "/var/lib/valkey", "/bitnami/redis", "/bitnami/valkey", "/bitnami/keydb"},
		OwnFolders: []string{"/data"},
		Servers:    []string{"redis-server", "redis-stack-server", "valkey-server", "keydb-server"},
		Client:     redisClient,
		Managed:    "redis",
	},
	{
		Name:       "Elasticsearch",
		Images:     []string{"elasticsearch"},
		Folders:    []string{"/var/lib/elasticsearch", "/usr/share/elasticsearch/data", "/bitnami/elasticsearch"},
		Servers:    []string{"elasticsearch", "eswrapper"},
		MapsMemory: true,
	},
	{
		Name:       "OpenSearch",
		Images:     []string{"opensearch"},
		Folders:    []string{"/var/lib/opensearch", "/usr/share/opensearch/data", "/bitnami/opensearch"},
		Servers:    []string{"opensearch"},
		Passwords:  []string{"OPENSEARCH_INITIAL_ADMIN_PASSWORD"},
		MapsMemory: true,
	},
	{
		Name:    "Cassandra",
		Images:  []string{"cassandra"},
		Folders: []string{"/var/lib/cassandra", "/bitnami/cassandra"},
		Servers: []string{"cassandra"},
		Client:  `client cqlsh; exec "$client" "$@"`,
	},
	{
		Name:        "ClickHouse",
		Images:      []string{"clickhouse", "clickhouse-server"},
		Folders:     []string{"/var/lib/clickhouse", "/bitnami/clickhouse"},
		Servers:     []string{"clickhouse-server"},
		InitScripts: true,
		Client:      `client clickhouse-client; exec "$client" "$@"`, // it reads the server's variables itself
	},
	{
		Name:           "RabbitMQ",
		Images:         []string{"rabbitmq"},
		Folders:        []string{"/var/lib/rabbitmq", "/bitnami/rabbitmq"},
		Servers:        []string{"rabbitmq-server"},
		Passwords:      []string{"RABBITMQ_DEFAULT_PASS"},
		NamedAfterHost: true,
	},
	{
		Name:      "InfluxDB",
		Images:    []string{"influxdb"},
		Folders:   []string{"/var/lib/influxdb", "/var/lib/influxdb2", "/var/lib/influxdb3", "/bitnami/influxdb"},
		Servers:   []string{"influxd", "influxdb3"},
		Passwords: []string{"DOCKER_INFLUXDB_INIT_PASSWORD", "INFLUXDB_ADMIN_PASSWORD"},
	},
	{
		Name:       "Neo4j",
		Images:     []string{"neo4j"},
		Folders:    []string{"/bitnami/neo4j"},
		OwnFolders: []string{"/data"},
		Servers:    []string{"neo4j"},
		Passwords:  []string{"NEO4J_AUTH"},
	},
	{
		Name:      "SQL Server",
		Folders:   []string{"/var/opt/mssql"},
		Servers:   []string{"sqlservr"},
		Passwords: []string{"MSSQL_SA_PASSWORD", "SA_PASSWORD"},
	},
	{Name: "etcd", Images: []string{"etcd"}, Folders: []string{"/var/lib/etcd", "/bitnami/etcd"}, Servers: []string{"etcd"}},
	{Name: "Kafka", Images: []string{"kafka", "cp-kafka"}, Folders: []string{"/var/lib/kafka", "/bitnami/kafka"}},
	{
		Name:    "CouchDB",
		Images:  []string{"couchdb"},
		Folders: []string{"/opt/couchdb/data", "/bitnami/couchdb"},
		Servers: []string{"couchdb"},
	},
	{Name: "CockroachDB", Images: []string{"cockroach"}, Folders: []string{"/cockroach/cockroach-data"}},
	{
		Name:         "Gitea",
		Images:       []string{"gitea"},
		Folders:      []string{"/var/lib/gitea/git", "/var/lib/gitea/data/gitea-repositories", "/data/git"},
		OwnFolders:   []string{"/data/git"},
		Repositories: true,
	},
	{
		Name:         "Forgejo",
		Images:       []string{"forgejo"},
		Folders:      []string{"/var/lib/gitea/git", "/var/lib/forgejo/data/forgejo-repositories"},
		OwnFolders:   []string{"/data/git"},
		Repositories: true,
	},
	{Name: "Gerrit", Images: []string{"gerrit"}, Folders: []string{"/var/gerrit/git"}, Repositories: true},
}

// clientFunctions are for the scripts of clients. `value` prints the first of some variables that is set, or the file
// that its twin with _FILE names. `client` finds the first of some programs.
const clientFunctions = `value() {
  for name; do
    eval "text=\${$name-} file=\${${name}_FILE-}"
    if [ -n "$text" ]; then printf %s "$text"; return; fi
    if [ -n "$file" ]; then cat "$file"; return; fi
  done
}
client() {
  for client; do command -v "$client" >/dev/null && return; done
  echo "the image does not have the client $1" >&2
  exit 127
}
`

const postgresClient = `client psql
PGUSER=$(value POSTGRES_USER POSTGRESQL_USERNAME)
PGUSER=${PGUSER:-postgres}
PGPASSWORD=$(value POSTGRES_PASSWORD POSTGRESQL_PASSWORD)
PGDATABASE=$(value POSTGRES_DB POSTGRESQL_DATABASE PGDATABASE)
export PGUSER PGPASSWORD PGDATABASE="${PGDATABASE:-$PGUSER}"
exec "$client" "$@"`

// mysqlClient is root, unless only the app's user has a known password.
const mysqlClient = `client mariadb mysql
user=$(value MARIADB_USER MYSQL_USER)
MYSQL_PWD=$(value MARIADB_ROOT_PASSWORD MYSQL_ROOT_PASSWORD)
empty=$(value MARIADB_ALLOW_EMPTY_ROOT_PASSWORD MYSQL_ALLOW_EMPTY_PASSWORD ALLOW_EMPTY_PASSWORD)
if [ -n "$MYSQL_PWD$empty" ] || [ -z "$user" ]; then user=root; else MYSQL_PWD=$(value MARIADB_PASSWORD MYSQL_PASSWORD); fi
database=$(value MARIADB_DATABASE MYSQL_DATABASE)
export MYSQL_PWD
exec "$client" --user="$user" ${database:+"--database=$database"} "$@"`

// mongoClient logs in with a script, because mongosh has no variable for a password. After a script, it only
// reads its input with --shell.
const mongoClient = `client mongosh
DB_USER=$(value MONGO_INITDB_ROOT_USERNAME MONGODB_INITDB_ROOT_USERNAME MONGODB_ROOT_USER)
DB_PASSWORD=$(value MONGO_INITDB_ROOT_PASSWORD MONGODB_INITDB_ROOT_PASSWORD MONGODB_ROOT_PASSWORD)
[ -n "$DB_PASSWORD" ] || exec "$client" "$@"
export DB_USER="${DB_USER:-root}" DB_PASSWORD
shell=--shell
for argument; do case $argument in --eval | --eval=* | -f | --file | --file=* | *.js) shell= ;; esac; done
exec "$client" --eval 'void db.getSiblingDB("admin").auth(process.env.DB_USER, process.env.DB_PASSWORD)' $shell "$@"`

const redisClient = `client redis-cli valkey-cli keydb-cli
password=$(value REDISCLI_AUTH REDIS_PASSWORD VALKEY_PASSWORD)
[ -z "$password" ] || export REDISCLI_AUTH="$password"
exec "$client" "$@"`
