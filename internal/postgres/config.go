package postgres

import (
	_ "embed"
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strings"
	"sync"
	"text/template"

	"devctl/api"
	"devctl/units"
)

// Copy is one copy of a server on its node.
type Copy struct {
	Server    api.PostgresServer
	Number    int
	Address   string   // of the node
	Libraries []string // that it loads for the extensions in the spec
	Closed    bool     // it refuses all clients, for a drop
}

// Files in the folder of a copy's unit.
const (
	configFile  = "patroni.yml"
	accountFile = "bridge.json"
	clientFile  = "client.env"
	serviceFile = "pg_service.conf"
)

// certificate has the endpoint's certificate and key, because clients connect to that address. It belongs to the bridge: the secrets of
// instances are not renewed while they run.
var certificate = units.Config(BridgeName, "endpoint.pem")

// BridgeFiles returns the files of the bridge's unit on a node.
func BridgeFiles(node string) []api.File {
	file := func(path, content string) api.File {
		return api.File{Path: path, Mode: 0o400, UID: UID, GID: UID, Content: content}
	}
	return []api.File{
		file(certificate, api.EndpointCertificate),
		file(apiCertificate, "${secret:"+CertificatePrefix+node+"}"),
		file(authorities, api.Authorities),
	}
}

// Files returns Patroni's configuration, its account at the bridge, and the environment of clients in the container.
func (c Copy) Files() []api.File {
	unit := UnitName(c.Server, c.Number)
	return []api.File{
		{Path: units.Config(unit, configFile), Mode: 0o400, UID: UID, GID: UID, Content: c.config()},
		{Path: units.Config(unit, accountFile), Mode: 0o400, Content: fmt.Sprintf(`{"name": %q, "password": %q, "prefix": %q}`+"\n",
			unit, Placeholder(c.Server, patroniUser), Keys(c.Server))},
		{Path: units.Config(unit, clientFile), Mode: 0o400,
			Content: fmt.Sprintf(clientEnvironment, sockets, Port(c.Server), dropFrozen, units.Config(unit, serviceFile))},
		{Path: units.Config(unit, serviceFile), Mode: 0o444, Content: keepalives},
	}
}

const clientEnvironment = "PGHOST=%s\nPGPORT=%d\nPGOPTIONS=%s\nPGSERVICE=devctl\nPGSERVICEFILE=%s\n"

// keepalives end pg_rewind and pg_basebackup if their source is lost. They would wait for two hours, and so would the
// commits of a new primary without another replica. libpq has no variables for these settings.
const keepalives = "[devctl]\nkeepalives_idle=10\nkeepalives_interval=5\nkeepalives_count=4\n"

// dropFrozen lets the primary close the connection of a replica that reads nothing for a minute. Without it, the primary's sender
// blocks on its last message, and no checkpoint ends. Only the copies set it, because other clients may read slowly.
const dropFrozen = "-c tcp_user_timeout=60s"

// sockets is the folder of PostgreSQL's socket. Only the container itself sees it.
const sockets = "/tmp"

//go:embed patroni.yml.tmpl
var configText string

// configTemplate only has a bootstrap section for the founder. No other copy can create empty data.
var configTemplate = sync.OnceValue(func() *template.Template { return template.Must(template.New(configFile).Parse(configText)) })

// account is a user, with the placeholder of its password.
type account struct{ Name, Password string }

func (c Copy) config() string {
	s := c.Server
	user := func(name string) account { return account{name, Placeholder(s, name)} }
	var text strings.Builder
	err := configTemplate().Execute(&text, struct {
		Copy
		Namespace, Member, Unit, Bridges, API, Listen           string
		DataDir, ArchiveDir, Bin, Sockets, Certificate, KeptWAL string
		APICertificate, Authorities                             string
		Patroni, Superuser, Replicator                          account
		Defaults                                                map[string]string
	}{
		Copy: c, Namespace: path.Clean(Prefix(s)), Member: member(c.Number), Unit: UnitName(s, c.Number),
		Bridges: strings.Join(BridgeAddresses(), ", "), API: hostPort(c.Address, APIPort(s)), Listen: hostPort(c.Address, Port(s)),
		DataDir: DataDir(s), ArchiveDir: ArchiveDir(s), Bin: Bin, Sockets: sockets, Certificate: certificate, KeptWAL: keptWAL,
		APICertificate: apiCertificate, Authorities: authorities,
		Patroni: user(patroniUser), Superuser: user(Superuser), Replicator: user(Replicator),
		Defaults: c.defaults(),
	})
	if err != nil {
		panic(err) // the template and the fields are constant
	}
	return text.String()
}

// defaults returns the parameters that users can set, and have not. Patroni prefers its file to their settings in etcd.
func (c Copy) defaults() map[string]string {
	mib := c.Server.Memory >> 20
	out := map[string]string{
		"shared_buffers": fmt.Sprint(mib/4, "MB"), "effective_cache_size": fmt.Sprint(mib*3/4, "MB"),
		"log_line_prefix": "%q%u@%d ", "log_checkpoints": "off", "log_min_duration_statement": "1s",
		"log_parameter_max_length": "0", "auto_explain.log_parameter_max_length": "0", // parameters are users' data
	}
	if slices.Contains(c.Libraries, "pg_cron") { // it only works in one database, and nothing listens on localhost
		out["cron.database_name"], out["cron.use_background_workers"] = c.Server.Name, "on"
	}
	for name := range c.Server.Settings {
		delete(out, name)
	}
	return out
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
		Rewind     bool              `json:"use_pg_rewind"`
		Parameters map[string]string `json:"parameters"`
	} `json:"postgresql"`
}

// maxLag is how many bytes an asynchronous replica may be behind, and still take over.
const maxLag = 32 << 20

// SettingsOf returns the settings that a server should have. now is what Patroni knows.
//
// Two copies are not strict, because each fault would stop all writes. More copies become strict once a replica is in sync.
// After a restore, clients are already there. So all servers are strict until then, if a replica is coming.
func SettingsOf(s api.PostgresServer, now Cluster, coming bool) Settings {
	out := Settings{TTL: 20, LoopWait: 1, RetryTimeout: 6, Failsafe: true, CheckTimeline: true, Synchronous: "off", MaxLag: maxLag}
	out.Postgres.Rewind, out.Postgres.Parameters = true, parameters(s)
	if !s.Async && len(s.Copies) > 1 {
		out.Synchronous, out.MaxLag = "quorum", 1<<62 // what a replica lacks was not confirmed
		out.Strict = len(s.Copies) > 2 && (now.Settings.Strict || len(now.voters) > 0) || s.Restored && coming
	}
	return out
}
