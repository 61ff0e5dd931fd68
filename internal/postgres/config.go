package postgres

import (
	"encoding/json"
	"fmt"
	"path"
	"strings"

	"devctl/api"
	"devctl/units"
)

// Copy is one copy of a server on its node.
type Copy struct {
	Server  api.PostgresServer
	Number  int
	Address string // of the node
}

// Files in the folder of a copy's unit.
const (
	configFile  = "patroni.yml"
	accountFile = "bridge.json"
	clientFile  = "client.env"
)

// certificate has the endpoint's certificate and key, because clients connect to that address. It belongs to the bridge: the secrets of
// instances are not renewed while they run.
var certificate = units.Config(BridgeName, "endpoint.pem")

// BridgeFiles returns the files of the bridge's unit.
func BridgeFiles() []api.File {
	return []api.File{{Path: certificate, Mode: 0o400, UID: UID, GID: UID, Content: api.EndpointCertificate}}
}

// Files returns Patroni's configuration, its account at the bridge, and the environment of clients in the container.
func (c Copy) Files() []api.File {
	unit := UnitName(c.Server, c.Number)
	return []api.File{
		{Path: units.Config(unit, configFile), Mode: 0o400, UID: UID, GID: UID, Content: c.config()},
		{Path: units.Config(unit, accountFile), Mode: 0o400, Content: fmt.Sprintf(`{"name": %q, "password": %q, "prefix": %q}`+"\n",
			unit, Placeholder(c.Server, patroniUser), Keys(c.Server))},
		{Path: units.Config(unit, clientFile), Mode: 0o400, Content: fmt.Sprintf("PGHOST=%s\nPGPORT=%d\n", sockets, Port(c.Server))},
	}
}

// sockets is the folder of PostgreSQL's socket. Only the container itself sees it.
const sockets = "/tmp"

// bootstrap lets a copy create empty data, if etcd knows of no other.
const bootstrap = `
bootstrap:
  initdb: [data-checksums, {encoding: UTF8}, {locale-provider: builtin}, {locale: C.UTF-8}]
`

func (c Copy) config() string {
	s, mib := c.Server, c.Server.Memory>>20
	text := fmt.Sprintf(`# Patroni for a copy of the PostgreSQL server %[1]s. Rendered by devctl.
namespace: %[2]s
scope: %[3]q
name: %[4]s
# The main loop would log a line each second.
log: {format: "%%(levelname)s: %%(message)s", loggers: {patroni.__main__: WARNING}}
watchdog: {mode: "off"}

etcd3:
  hosts: [%[5]s]
  use_proxies: true
  username: %[6]s
  password: %[7]q

restapi:
  listen: %[8]s
  connect_address: %[8]s
  authentication: {username: %[9]s, password: %[7]q}
  request_queue_size: 64

postgresql:
  listen: %[10]s
  connect_address: %[10]s
  data_dir: %[11]s
  bin_dir: %[12]s
  pgpass: %[13]s/pgpass
  use_unix_socket: true
  use_unix_socket_repl: true
  authentication:
    superuser: {username: %[14]s, password: %[15]q, sslmode: require}
    replication: {username: %[16]s, password: %[17]q, sslmode: require}
  pg_hba:
    - local all all trust
    - local replication all trust
    - hostssl replication %[16]s all scram-sha-256
    - hostssl all %[14]s all scram-sha-256
    - hostssl sameuser all all scram-sha-256
  basebackup: {checkpoint: fast}
  remove_data_directory_on_rewind_failure: true
  parameters:
    unix_socket_directories: %[13]s
    ssl: "on"
    ssl_cert_file: %[18]s
    ssl_key_file: %[18]s
    shared_buffers: %[19]dMB
    effective_cache_size: %[20]dMB
    # The container's /dev/shm is too small for parallel queries.
    dynamic_shared_memory_type: sysv
    jit: "off"
    log_line_prefix: "%%q%%u@%%d "
    log_checkpoints: "off"
    # A replica that needs more than this gets a new copy instead.
    max_slot_wal_keep_size: %[21]s
    archive_mode: "on"
    archive_timeout: 60
    archive_command: "pgbackrest --config=%[22]s/pgbackrest.conf --stanza=db archive-push %%p && touch -r %%p %[22]s/ready/%%f"
`, s.Name, path.Clean(Prefix(s)), s.Archive, member(c.Number), strings.Join(BridgeAddresses(), ", "),
		UnitName(s, c.Number), Placeholder(s, patroniUser), hostPort(c.Address, APIPort(s)), patroniUser, hostPort(c.Address, Port(s)),
		DataDir(s), Bin, sockets, Superuser, Placeholder(s, Superuser),
		Replicator, Placeholder(s, Replicator), certificate, mib/4, mib*3/4,
		keptWAL, ArchiveDir(s))
	if s.Founder == c.Number {
		text += bootstrap
	}
	return text
}

// keptWAL is how much WAL a copy keeps for another one that is away.
const keptWAL = "1GB"

// KeysOf returns the Keys of the copy that an assignment runs, or "" for other units.
func KeysOf(a api.Assignment) string {
	var account struct{ Prefix string }
	for _, f := range a.Files {
		if api.IsPostgres(a.Service) && f.Path == units.Config(a.Unit, accountFile) {
			_ = json.Unmarshal([]byte(f.Content), &account) // Files wrote it
		}
	}
	return account.Prefix
}

// Settings are what all copies of a server must agree on. Patroni reads them from etcd.
type Settings struct {
	// The lease of the primary is as short as Patroni allows. TTL must be at least LoopWait and twice RetryTimeout. All are seconds.
	TTL          int `json:"ttl"`
	LoopWait     int `json:"loop_wait"`
	RetryTimeout int `json:"retry_timeout"`
	// With a StartTimeout of 0, a replica takes over from a primary that has crashed.
	StartTimeout int `json:"primary_start_timeout"`
	// Failsafe keeps the primary while etcd is away, if it reaches all other copies.
	Failsafe      bool   `json:"failsafe_mode"`
	CheckTimeline bool   `json:"check_timeline"`
	Synchronous   string `json:"synchronous_mode"`
	// Strict lets commits wait while no replica is there. Without it, the primary first stores that no replica may take over.
	Strict   bool  `json:"synchronous_mode_strict"`
	MaxLag   int64 `json:"maximum_lag_on_failover"` // bytes
	Postgres struct {
		Rewind     bool `json:"use_pg_rewind"`
		Parameters struct {
			Connections int `json:"max_connections"`
		} `json:"parameters"`
	} `json:"postgresql"`
}

// maxLag is how many bytes an asynchronous replica may be behind, and still take over.
const maxLag = 32 << 20

// SettingsOf returns the settings that a server should have. now is what Patroni knows.
//
// Two copies are not strict, because each fault would stop all writes. More copies become strict once a replica is in sync.
func SettingsOf(s api.PostgresServer, now Cluster) Settings {
	out := Settings{TTL: 20, LoopWait: 1, RetryTimeout: 6, Failsafe: true, CheckTimeline: true, Synchronous: "off", MaxLag: maxLag}
	out.Postgres.Rewind, out.Postgres.Parameters.Connections = true, 200
	if !s.Async && len(s.Copies) > 1 {
		out.Synchronous, out.MaxLag = "quorum", 1<<62 // what a replica lacks was not confirmed
		out.Strict = len(s.Copies) > 2 && (now.Settings.Strict || len(now.voters) > 0)
	}
	return out
}
