package redis

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"devctl/internal/api"
)

// ServerPort is the key of a copy's port in api.Instance.Ports.
const ServerPort = 6379

const (
	serverData   = "/var/lib/redis"   // the package's folder, which belongs to Redis' user
	serverConfig = "/etc/server.conf" // others may not open the folder of the package
)

// managerUser is the user of servers with replicas, and of their Sentinels, that manages them.
const managerUser = "manager"

// Server returns the service that runs a Redis server on request, with the given image. Each copy is an instance.
func Server(s api.RedisServer, image string) api.Service {
	return api.Service{
		Name: s.Service(), Instances: s.Copies(), Image: image,
		Files:   []api.File{{Path: serverConfig, Mode: 0o400, UID: UID, GID: GID, Content: serverText(s)}},
		Volumes: []api.Volume{{Name: s.Service(), Target: serverData}},
		Ports:   []api.ServicePort{{Target: ServerPort, Published: s.Port}},
		// While Redis rewrites its log, it may hold its data twice. The limit protects the worker's other services.
		Memory:    2*s.Memory + 64<<20,
		StopGrace: 10,
	}
}

// serverRules are what clients may do: everything with keys, and look at the server. They may not manage
// it, or make it connect to others.
var serverRules = []string{
	"~*", "&*", "+@all", "-@admin", "-migrate",
	"+config|get", "+client|list", "+client|kill", "+client|no-evict", "+slowlog", "+latency", "+lastsave", "+monitor", "+acl|whoami",
}

// replicatedRules are more rules for a server with replicas. CONFIG GET would show the manager's password. On the channel
// __sentinel__:hello, a client could name another primary to the Sentinels.
var replicatedRules = []string{"-config|get", "-publish", "(+publish &[^_]* &_[^_]* &__[^s]*)"}

func serverText(s api.RedisServer) string {
	limit, rules, more := "", serverRules, ""
	if s.Connections > 0 {
		limit = fmt.Sprintf("maxclients %d\n", s.Connections)
	}
	if s.Copies() > 1 {
		rules = slices.Concat(rules, replicatedRules)
		more = fmt.Sprintf(`
# It starts as a replica of nothing. %[1]s gives it its place, and lets it take over when it has all data.
replicaof 127.0.0.1 1
replica-priority 0
repl-diskless-sync-delay 0
masteruser %[2]s
masterauth ${secret:%[3]s}
user %[2]s reset on #%[4]s ~* &* +@all
`, "`devctld join`", managerUser, api.SecretServers, s.Manager)
	}
	if s.Durable {
		more += "\n# A confirmed write survives the loss of a machine and of the power.\nappendfsync always\n"
		if s.Copies() > 1 {
			more += "min-replicas-to-write 1\n"
		}
	}
	login := "#" + s.Hash
	if s.Open {
		login = "nopass"
		limit += "protected-mode no\n" // Redis would only let its own machine in
	}
	return fmt.Sprintf(`# Redis server %[1]s. Rendered by devctl.
tcp-keepalive 30
%[6]suser default reset on %[2]s %[3]s

# A killed process loses nothing, and a lost machine at most the last second.
dir %[4]s
appendonly yes
save ""

# A full server refuses writes rather than dropping data.
maxmemory %[5]d
maxmemory-policy noeviction
%[7]s`, s.Name, login, strings.Join(rules, " "), serverData, s.Memory, limit, more)
}

// At returns the configuration of a copy that listens at the given address (host:port).
func At(file api.File, address string) api.File {
	host, port, _ := strings.Cut(address, ":")
	file.Content += fmt.Sprintf("\nbind %[1]s\nport %[2]s\nreplica-announce-ip %[1]s\n", host, port)
	return file
}

// SentinelFiles returns the users of a Sentinel, and the folder with its state. manager is the SHA-256 of the manager's password.
//
// Anybody may ask a Sentinel for a primary. So load balancers need no password.
func SentinelFiles(manager string) (files, dirs []api.File) {
	users := "user default reset on nopass +ping +sentinel|get-master-addr-by-name\n" +
		"user " + managerUser + " reset on #" + manager + " ~* &* +@all\n"
	return []api.File{{Path: path.Join(api.ServicesDir, "sentinel.service", "users.acl"), Mode: 0o400, UID: UID, GID: GID, Content: users}},
		[]api.File{{Path: path.Join(api.DataDir, "sentinel"), Mode: 0o700, UID: UID, GID: GID}}
}

// Info returns what a server says about itself, by field.
func Info(ctx context.Context, address string, creds Credentials) (map[string]string, error) {
	replies, err := once(ctx, address, creds, command{"INFO"})
	if err != nil {
		return nil, fmt.Errorf("ask Redis at %s about itself: %w", address, err)
	}
	return parseInfo(replies[0]), nil
}
