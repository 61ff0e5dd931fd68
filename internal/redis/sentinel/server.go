package sentinel

import (
	"context"
	"encoding/json"
	"fmt"
	"path"
	"regexp"
	"strings"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/redis"
)

// ServerPort is the key of a copy's port in api.Instance.Ports.
const ServerPort = 6379

const (
	serverData   = "/var/lib/redis"   // the package's folder, which belongs to Redis' user
	serverConfig = "/etc/server.conf" // others may not open the folder of the package
)

// managerUser is devctl's own user of servers and of their Sentinels.
const managerUser = "manager"

// Manager returns the credentials of this user.
func Manager(password string) redis.Credentials {
	return redis.Credentials{User: managerUser, Password: password}
}

// Server returns the service that runs a Redis server on request, with the given image. Each copy is an instance.
func Server(s api.RedisServer, image string) api.Service {
	return api.Service{
		Name: s.Service(), Instances: s.Copies(), Image: image,
		Files:   []api.File{{Path: serverConfig, Mode: 0o400, UID: redis.UID, GID: redis.GID, Content: serverText(s)}},
		Volumes: []api.Volume{{Name: s.Service(), Target: serverData}},
		Ports:   []api.ServicePort{{Target: ServerPort, Published: s.Port}},
		// While Redis rewrites its log, it may hold its data twice. The limit protects the worker's other services.
		Memory:    ServerLimit(s.Memory),
		StopGrace: 10,
	}
}

// serverRules are what clients may do: everything with keys, and look at the server. They may not manage it, or make it connect to
// others. On the channel __sentinel__:hello, a client could name another primary to the Sentinels.
const serverRules = "~* &* +@all -@admin -acl -migrate +client|list +client|kill +client|no-evict +slowlog +latency +lastsave +monitor" +
	" -publish (+publish &[^_]* &_[^_]* &__[^s]* &__s[^e]* &__se[^n]*)"

// readConfig is the rule for CONFIG GET. With replicas, this command would show the manager's password.
const readConfig = "config|get"

// smallServer is the memory in bytes below which a server saves processor time. One with replicas does not: its copies would take
// longer.
const smallServer = 32 << 20

func serverText(s api.RedisServer) string {
	var b strings.Builder
	add := func(when bool, format string, args ...any) {
		if when {
			fmt.Fprintf(&b, format+"\n", args...)
		}
	}
	rules := "#" + s.Hash + " " + serverRules
	if s.Open {
		rules = "nopass " + serverRules
	}
	if s.NoScripts {
		rules += " -@scripting -restore -restore-asking"
	}
	if s.Copies() == 1 {
		rules += " +" + readConfig
	}
	settings := s.Effective()
	whenFull := "refuses writes rather than dropping data"
	if settings.Eviction != api.NoEviction {
		whenFull = "evicts keys"
	}
	fmt.Fprintf(&b, `# Redis server %s. Rendered by devctl.
tcp-keepalive 30
repl-diskless-sync-delay 0

# A crash loses at most the last second, or two if the disk is slow.
dir %s
appendonly yes
save ""

# A full server %s.
maxmemory %d
maxmemory-policy %s

user default reset on %s
`, s.Name, serverData, whenFull, s.Memory, settings.Eviction, rules)
	add(settings.Events != api.NoEvents, "notify-keyspace-events %s", settings.Events)
	add(s.Manager != "", "user %[1]s reset on #%[2]s ~* &* +@all\nmasteruser %[1]s", managerUser, s.Manager)
	add(s.Open, "protected-mode no") // Redis would only let its own machine in
	add(s.Connections > 0, "maxclients %d", s.Connections)
	add(s.FromPage(), "proto-max-bulk-len %d", s.Memory) // Redis only checks its memory before a command
	add(s.Memory < smallServer && s.Copies() == 1, "\n# Small servers come in hundreds, so they wake up less often when idle. A timeout may be half a second late.\nhz 2")
	add(s.Durable, "\n# A confirmed write survives the loss of a machine and of the power.\nappendfsync always")
	add(s.Durable && s.Copies() > 1, "min-replicas-to-write 1")
	add(s.Copies() > 1, "\n# It starts as a replica of nothing. `devctld join` gives it its place, and lets it take over when it has all data.\n"+
		"replicaof 127.0.0.1 1\nreplica-priority 0\nmasterauth ${secret:%s}", api.SecretServers)
	return b.String()
}

// The user of clients in the configuration of an open server, and of a closed one.
const (
	clientsOn  = "\nuser default reset on "
	clientsOff = "\nuser default reset off "
)

// Open returns the files of a member that takes clients.
func Open(files []api.File) []api.File { return replaceIn(files, clientsOff, clientsOn) }

// Closed returns the files of a member that only takes the manager.
func Closed(files []api.File) []api.File { return replaceIn(files, clientsOn, clientsOff) }

func replaceIn(files []api.File, old, new string) []api.File {
	return lists.Map(files, func(f api.File) api.File {
		f.Content = strings.Replace(f.Content, old, new, 1)
		return f
	})
}

// resizable matches what depends on a server's memory, settings, replicas and gate: in its configuration, its JoinFile and its unit. It also
// matches podman's own settings, which can wait for the next start.
var resizable = regexp.MustCompile(`(?m)^((#|hz |maxmemory |maxmemory-policy |notify-keyspace-events |masterauth |` +
	`min-replicas-to-write |proto-max-bulk-len |replicaof |replica-priority |MemoryMax=|Environment=GO|ExecStartPost=|` +
	`bind |maxmemory-clients |client-output-buffer-limit |.* (step-aside|switch-over|repair-log) ).*)?\n` +
	`|^user default reset (on|off)| \+config\|get|"server":"[^"]*"`)

// Resizes reports whether a running copy of a server can get the new version of its file without a restart.
func Resizes(before, after string) bool {
	return resizable.ReplaceAllString(before, "") == resizable.ReplaceAllString(after, "")
}

// Resize gives a running copy the memory and the settings in its files: its configuration and its JoinFile. Its
// connections stay open, unless the server is closed. A ReplyError means that it has to restart.
func Resize(ctx context.Context, config, join api.File) error {
	var member ServerCopy
	if err := json.Unmarshal([]byte(join.Content), &member); err != nil {
		return fmt.Errorf("decode %s: %w", join.Path, err)
	}
	settings := settingsOf(config.Content)
	alone := settings["replicaof"] == ""

	self, info, err := member.connect(ctx)
	if err != nil {
		return err
	}
	defer self.Close()
	failed := func(err error) error {
		return fmt.Errorf("change the settings of Redis at %s: %w", member.Address, err)
	}
	if alone && info["role"] != "master" {
		return failed(redis.ReplyError("it is the only copy, but not a primary"))
	}

	if settings.Number("maxmemory") < info.Number("maxmemory") {
		// Its log still has the keys that were deleted to make it fit. With them, the next start would run out of memory.
		_, _ = self.Do(ctx, redis.Command{"BGREWRITEAOF"}) // it refuses if it rewrites already
	}
	for _, command := range append(gateCommands(config), resizeCommands(settings, alone)...) {
		if _, err := self.Do(ctx, command); err != nil {
			return failed(err)
		}
	}
	return nil
}

// gateCommands let clients in or shut them out, as a configuration says.
func gateCommands(config api.File) []redis.Command {
	if strings.Contains(config.Content, clientsOff) {
		return []redis.Command{{"ACL", "SETUSER", "default", "off"}, {"CLIENT", "KILL", "USER", "default"}}
	}
	return []redis.Command{{"ACL", "SETUSER", "default", "on"}}
}

// settingsOf returns the settings in a configuration file, and the defaults of those that Resize changes.
func settingsOf(config string) redis.Fields {
	settings := redis.Fields{
		"hz": "10", "min-replicas-to-write": "0", "proto-max-bulk-len": "512mb",
		clientsLimit: "0", redis.OutputLimit: "pubsub 32mb 8mb 60",
	}
	for line := range strings.Lines(config) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		settings[name] = value
	}
	return settings
}

// resizeCommands returns the commands that apply the settings, in their order. alone is set if the server has no replicas.
func resizeCommands(settings redis.Fields, alone bool) []redis.Command {
	set := redis.Command{"CONFIG", "SET"}
	for _, name := range []string{
		"hz", "maxmemory", api.RedisEviction, api.RedisEvents, "masterauth", "min-replicas-to-write", "proto-max-bulk-len",
		clientsLimit, redis.OutputLimit,
	} {
		set = append(set, name, settings[name])
	}

	if alone {
		return []redis.Command{set, {"ACL", "SETUSER", "default", "+" + readConfig}}
	}
	return []redis.Command{{"ACL", "SETUSER", "default", "-" + readConfig}, set}
}

// ServerLimit returns the memory that the process of a server of this size may take.
func ServerLimit(memory int64) int64 { return 2*memory + 64<<20 }

// clientsLimit is the setting that disconnects the largest clients when all of them together take too much memory.
const clientsLimit = "maxmemory-clients"

// loopback is where a member listens until it has joined.
const loopback = "127.0.0.1"

// MemberConfig returns the configuration of the member that listens at an address (host:port).
func MemberConfig(s api.RedisServer, address string) api.File {
	file := Server(s, "").Files[0]
	host, port, _ := strings.Cut(address, ":")
	file.Content += fmt.Sprintf(`
# Clients that do not read are disconnected before their buffers take the memory of the data.
%s %s
%s %d
`, redis.OutputLimit, redis.SubscriberLimit(s.Memory), clientsLimit, max(s.Memory/2, 8<<20))

	bind := host
	if s.Copies() > 1 {
		bind = loopback
		file.Content += "\n# Until it has its place, it would tell clients READONLY. `devctld join` then opens its address."
	}
	file.Content += fmt.Sprintf("\nbind %s\nport %s\nreplica-announce-ip %s\n", bind, port, host)
	return file
}

// SentinelFiles returns the users of a Sentinel, and the folder with its state. manager is the SHA-256 of the manager's password.
//
// Anybody may ask a Sentinel for a primary. So load balancers need no password.
func SentinelFiles(manager string) (files, dirs []api.File) {
	users := "user default reset on nopass +ping +sentinel|get-master-addr-by-name +subscribe &" + switchChannel + "\n" +
		"user " + managerUser + " reset on #" + manager + " ~* &* +@all\n"
	return []api.File{{Path: path.Join(api.ServicesDir, "sentinel.service", "users.acl"), Mode: 0o400, UID: redis.UID, GID: redis.GID, Content: users}},
		[]api.File{{Path: path.Join(api.DataDir, "sentinel"), Mode: 0o700, UID: redis.UID, GID: redis.GID}}
}
