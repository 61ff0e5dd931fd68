package cluster

import (
	"fmt"
	"path"
	"strings"

	"devctl/api"
	"devctl/internal/redis"
)

// DataFolder returns the folder on any node in which the member of the given shard (1-based) stores its data.
func DataFolder(shard int) string { return path.Join(api.DataDir, fmt.Sprintf("redis-%d", shard)) }

// Files returns the configuration of the member of the given shard (1-based) on node self, and the directories that it
// needs. Only Redis can read them, because the written files contain passwords and their hashes.
// valid is Deployment.Passwords.
func Files(spec api.RedisSpec, shard int, self api.Identity, valid map[string][]string) (files, dirs []api.File) {
	unit := fmt.Sprintf("redis-%d", shard)
	folder := path.Join(api.ServicesDir, unit+".service")
	data := DataFolder(shard)
	file := func(name, content string) api.File {
		return api.File{Path: path.Join(folder, name), Mode: 0o400, UID: redis.UID, GID: redis.GID, Content: content}
	}
	files = []api.File{
		file("redis.conf", config(spec, shard, self, data, path.Join(folder, "users.acl"))),
		file("users.acl", defaultUser(spec.Open)+users(spec.Engine, valid)),
	}
	files[0].Content += subscriberLimit(spec)
	if spec.Open {
		files[0].Content += "\n# Redis would only let its own machine in.\n" + openSetting
	}
	return files, []api.File{{Path: data, Mode: 0o700, UID: redis.UID, GID: redis.GID}}
}

// openSetting is in the files of a cluster that takes clients without a login.
const openSetting = "protected-mode no\n"

func subscriberLimit(spec api.RedisSpec) string {
	return "# Subscribers that do not read are disconnected before their buffers take the memory of the data.\n" +
		redis.OutputLimit + " " + redis.SubscriberLimit(spec.MaxMemory) + "\n"
}

func config(spec api.RedisSpec, shard int, self api.Identity, data, aclFile string) string {
	return fmt.Sprintf(`# Redis Cluster member of shard %[1]d on %[2]s. Rendered by devctl.
port %[3]d
bind %[4]s 127.0.0.1
tcp-keepalive 30
aclfile %[5]s

# What is confirmed is in the append-only file: a killed process loses nothing. The agent writes the file to the disk once a second.
# Redis would hold new writes back while it does that itself. No RDB snapshots: they would fork for nothing.
dir %[6]s
appendonly yes
appendfsync no
save ""

# A full instance refuses writes rather than dropping data.
maxmemory %[7]d
maxmemory-policy noeviction

cluster-enabled yes
cluster-config-file nodes.conf
cluster-node-timeout %[8]d
cluster-announce-ip %[4]s
%[13]s# Replicas stay where they were placed: one that moved to another shard could end up in its primary's zone.
cluster-allow-replica-migration no
# A shard that is down takes no other shard with it.
cluster-require-full-coverage no
# The agent allows it to a replica with a whole and recent copy.
cluster-replica-no-failover yes
cluster-replica-validity-factor 0

# Replicas sync at once and over the socket. The backlog lets one that was away shortly catch up without a full copy.
masteruser %[9]s
masterauth ${secret:%[10]s}
repl-diskless-sync yes
repl-diskless-sync-delay 0
repl-backlog-size %[11]d
# What clients write during a first copy waits here for the replica. Redis' own limit is the same for any size: a large instance under
# writes would never end its copy.
client-output-buffer-limit replica %[12]d 0 0
# Without enough memory the process that makes a copy is killed, not the one that serves.
oom-score-adj yes

# Memory is freed in the background: no client waits for it.
lazyfree-lazy-eviction yes
lazyfree-lazy-expire yes
lazyfree-lazy-server-del yes
lazyfree-lazy-user-del yes
lazyfree-lazy-user-flush yes
replica-lazy-flush yes
latency-monitor-threshold 100
`,
		shard, self.Name, api.RedisPort(shard), self.Address, aclFile, data, spec.MaxMemory, spec.NodeTimeoutMS,
		api.RedisUserReplication, api.SecretRedisReplication, backlog(spec.MaxMemory), max(spec.MaxMemory/2, 64<<20), announcement(spec.Endpoint))
}

// Settings of the address that clients learn from a member.
const (
	announceHost = "cluster-announce-hostname"
	endpointType = "cluster-preferred-endpoint-type"
)

// announcement sends clients of other shards to the endpoint. Without one, it sends them to the members themselves.
func announcement(endpoint string) string {
	if endpoint == "" {
		return ""
	}
	return fmt.Sprintf("# Clients cannot use the member's own address. The endpoint has the same port for this shard.\n%s %s\n%s hostname\n", announceHost, endpoint, endpointType)
}

// backlog returns the size of the replication backlog in bytes. The backlog counts towards maxmemory, so it is a
// sixteenth of that.
func backlog(maxMemory int64) int64 {
	const mib = 1 << 20
	return min(max(maxMemory/16, mib), 64*mib)
}

// openCommand lets a running member serve copies to replicas.
func openCommand() redis.Command {
	return redis.Command{"ACL", "SETUSER", api.RedisUserReplication, "on", "+psync"}
}

// mayCopy asks a member whether it serves copies. The reply is OK or the reason why not.
func mayCopy() redis.Command {
	return redis.Command{"ACL", "DRYRUN", api.RedisUserReplication, "PSYNC", "?", "-1"}
}

// allowElection allows or forbids a replica to take over by itself when its primary fails.
func allowElection(allow bool) redis.Command {
	forbid := "yes"
	if allow {
		forbid = "no"
	}
	return redis.Command{"CONFIG", "SET", "cluster-replica-no-failover", forbid}
}

const everyKey = "~* &* "

// clientRules allow every command on data, and queries of the cluster. Clients may not manage a server or block it for others.
const clientRules = everyKey + "+@all -@admin -@dangerous +info +role +sort +sort_ro +cluster|replicas +cluster|slaves"

// openRules are for clients without a login. Old ones give up without CONFIG GET, and the log contains RESTORE.
const openRules = clientRules + " +config|get +restore +restore-asking"

// defaultUser returns the line of the ACL file for clients without a login. Redis 7.0 also reads its log with this user's rights, and
// would skip forbidden writes in transactions and scripts.
func defaultUser(open bool) string {
	if open {
		return "user default reset on nopass sanitize-payload " + openRules + "\n"
	}
	return "user default reset off sanitize-payload ~* &* +@all\n"
}

// handshakeRules returns what a replica may tell its primary. Valkey must not learn its version: CLUSTER SETSLOT would
// then wait for that replica, and crash the primary in migrate.lua. It treats a replica without a version as Redis does.
func handshakeRules(engine api.Engine) string {
	if engine == api.EngineValkey {
		return "+replconf|listening-port +replconf|ip-address +replconf|capa +replconf|ack +replconf|rdb-only"
	}
	return "+replconf"
}

// users returns the rest of the ACL file. AUTH, HELLO and QUIT need no permission. valid is Deployment.Passwords.
func users(engine api.Engine, valid map[string][]string) string {
	user := func(name, secret string, rules ...string) string {
		hashes := valid[secret]
		if len(hashes) == 0 {
			hashes = []string{"${secret-sha256:" + secret + "}"}
		}
		return fmt.Sprintf("user %s reset on #%s %s\n", name, strings.Join(hashes, " #"), strings.Join(rules, " "))
	}
	// The admin sees and changes the cluster, but cannot read keys. It writes keys only with RESTORE, for Restorer.
	// openCommand needs ACL SETUSER, and allowElection needs CONFIG SET. Controllers and the nodes that hold the data
	// have its password, and could use it to get more rights.
	return user(api.RedisUserAdmin, api.SecretRedisAdmin,
		"+ping", "+info", "+dbsize", "+role", "+wait", "+command", "+config|get", "+config|set", "+slowlog", "+latency",
		"+acl|setuser", "+acl|dryrun", "%W~*", "+restore", "+function|restore",
		"+cluster", "-cluster|reset", "-cluster|flushslots", "-cluster|delslots", "-cluster|delslotsrange") +
		// A replica connects to its primary as this user. openCommand adds +psync once the member owns or holds keys.
		// Otherwise a primary that came back empty would empty its replicas.
		user(api.RedisUserReplication, api.SecretRedisReplication, "+ping", handshakeRules(engine)) +
		// HAProxy's health check.
		user(api.RedisUserCheck, api.SecretRedisCheck, "+ping", "+info", "+cluster|info") +
		user(api.RedisUserApp, api.SecretRedisApp, clientRules)
}
