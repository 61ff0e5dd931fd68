// Package haproxy configures the load balancer in front of the Redis primaries. Files renders its configuration.
// Reconcile lets its backend follow the cluster through the runtime API, without a reload.
package haproxy

import (
	"crypto/sha256"
	_ "embed"
	"fmt"
	"path"
	"strings"

	"devctl/api"
)

// UID and GID that HAProxy switches to in its container. The image has a user with the same number.
const (
	UID = 7010
	GID = 7010
)

const (
	backend = "redis" // name of the only backend
	// SlotsPerShard is two, because a dead primary and its successor may both be known for some seconds.
	SlotsPerShard = 2
	// slots is how many servers the backend has, named redis1 and so on. Shard 1 has the first one and the one after api.MaxShards.
	slots = SlotsPerShard * api.MaxShards
	// maxClients is less than HAProxy's maxconn. If clients took all connections, health checks would fail, and the address would move.
	maxClients = 7500
)

// certificate is the file with the certificate for clients and its key.
const certificate = api.ServicesDir + "/haproxy.service/endpoint.pem"

//go:embed disconnect.lua
var disconnectText string

var disconnectScript = api.File{Path: path.Join(api.ServicesDir, UnitName, "disconnect.lua"), Mode: 0o444, Content: disconnectText}

// Files returns HAProxy's configuration. HAProxy starts as root, opens its ports and the runtime socket, and continues
// as an unprivileged user. Only root can read the files, because they contain passwords and a key. Reconcile adds the
// servers at run time.
func Files(spec api.BalancerSpec, _ api.Identity) []api.File {
	files := []api.File{{
		Path:    path.Join(api.ServicesDir, UnitName, "haproxy.cfg"),
		Mode:    0o400,
		Content: withID(config(spec)),
	}}
	if spec.TLS != "" {
		files = append(files, api.File{Path: certificate, Mode: 0o400, Content: api.EndpointCertificate})
	}
	return append(files, disconnectScript)
}

// Dirs returns the directory of the runtime socket.
func Dirs() []api.File {
	return []api.File{{Path: path.Dir(Socket), Mode: 0o755}}
}

const description = "    description "

// withID adds a hash to a configuration. HAProxy reports it, which shows when a reload is over.
func withID(config string) string { return describe(config, idFor(config)) }

func idFor(settings string) string { return fmt.Sprintf("%.6x", sha256.Sum256([]byte(settings))) }

func describe(config, id string) string {
	return strings.Replace(config, "global\n", "global\n"+description+id+"\n", 1)
}

// ConfigID returns the hash that identifies a configuration, or "" if it has none.
func ConfigID(config string) string { return restOfLine(config, description) }

// loadedID returns the ConfigID in an answer to "show info".
func loadedID(info string) string { return restOfLine(info, "\ndescription: ") }

func restOfLine(text, start string) string {
	_, rest, _ := strings.Cut(text, start)
	line, _, _ := strings.Cut(rest, "\n")
	return line
}

func config(spec api.BalancerSpec) string {
	frontend, health, shards := "", "", ""
	stats := fmt.Sprintf(":%d", spec.StatsPort)
	if spec.TLS == api.TLSRequired {
		stats = fmt.Sprintf("127.0.0.1:%[1]d\n    bind :%[1]d%[2]s", spec.StatsPort, encrypted) // health checks of this node need none
	}
	if spec.Port > 0 {
		frontend, health = clients(spec), fmt.Sprintf("    monitor fail if { nbsrv(%s) lt 1 }\n", backend)
		shards = toShards(spec.Shards)
	}
	return fmt.Sprintf(`# HAProxy in front of the Redis primaries. Rendered by devctl.
global
    uid %[1]d
    gid %[2]d
    chroot /var/lib/haproxy
    stats socket %[3]s mode 600 level admin
    maxconn 8000
    nbthread 2
    hard-stop-after 30s
    # Empty slots keep the timers of their checks. If these expire together, HAProxy sleeps in between.
    max-spread-checks 1ms
    .if version_atleast(3.0)
    lua-load %[16]s
    .endif

defaults
    mode tcp
    timeout connect 1s
    # Two failed checks cut the connections of a primary. One that accepts connections may be busy for that long.
    timeout check 15s
    # Redis clients keep idle connections; dead peers are found by keepalive instead.
    timeout client 24d
    timeout server 24d
    option clitcpka
    clitcpka-idle 30s
    clitcpka-intvl 10s
    clitcpka-cnt 3
    option srvtcpka
    srvtcpka-idle 30s
    srvtcpka-intvl 10s
    srvtcpka-cnt 3
    # A connection that fails is tried on another primary: any of them tells a client where its keys are.
    option redispatch 1
    retries 3

%[4]s# A slot for every primary. devctld puts their addresses in through the socket; HAProxy itself drops one that is no
# primary of a working cluster any more, and cuts its connections.
backend %[5]s
    balance roundrobin
%[14]s    option tcp-check
    tcp-check connect
    tcp-check send AUTH\ %[6]s\ ${secret:%[7]s}\r\n
    tcp-check expect string +OK
    tcp-check send INFO\ replication\r\n
    # With a least length, an answer that does not match fails at once, and not when the time for a check is over. Both
    # of these look at one answer: a replica fails by the first. A slow script makes a primary answer BUSY.
    tcp-check expect min-recv 40 ! string role:slave
    tcp-check expect min-recv 40 rstring role:master|^-BUSY
    tcp-check send CLUSTER\ INFO\r\n
    tcp-check expect min-recv 40 rstring cluster_state:ok|^-BUSY
    default-server check inter 500ms fastinter 200ms downinter 200ms fall 2 rise 1
    server-template %[5]s 1-%[8]d %[9]s:%[10]d disabled

frontend stats
    mode http
    bind %[11]s
    timeout client 10s
    timeout http-request 5s
    # For people and their monitoring: 200 as long as there is a primary to send somebody to.
    monitor-uri /healthz
%[13]s    # For keepalived: HAProxy serves. A primary that is down is down for both balancers, and no reason to let go of the
    # address; nor has a new stack to wait for Redis before it has one.
    http-request return status 200 content-type text/plain string alive if { path /livez }
    http-request auth realm devctl unless { http_auth(people) } || { http_auth(former) }
    http-request use-service prometheus-exporter if { path /metrics }
    http-request redirect location /stats unless { path_beg /stats }
    stats enable
    stats uri /stats
    stats refresh 5s
    stats show-legends
    stats hide-version

userlist people
    user stats insecure-password ${secret:%[12]s}

# The password before this one works for a while.
userlist former
    user stats insecure-password ${secret:%[15]s}
`,
		UID, GID, Socket, frontend, backend, api.RedisUserCheck, api.SecretRedisCheck, slots, nowhere.Addr(), nowhere.Port(),
		stats, api.SecretStats, health, shards, api.SecretFormerStats, disconnectScript.Path)
}

// toShards returns the rules that lead the ports of each shard to its primary.
func toShards(shards int) string {
	if shards == 0 {
		return ""
	}
	wait := "    # A client waits if its shard has no primary. Another one would redirect it to the same port.\n    tcp-request inspect-delay 1s\n"
	use := "    # A port of one shard leads to its primary.\n"
	for shard := 1; shard <= shards; shard++ {
		members := api.RedisMemberPorts(shard)
		port := fmt.Sprintf("{ dst_port %d %d:%d }", api.RedisPort(shard), members.First, members.Last)
		wait += "    tcp-request content reject if " + port
		for slot := shard; slot <= slots; slot += api.MaxShards {
			up := fmt.Sprintf("{ srv_is_up(%[1]s/%[1]s%[2]d) }", backend, slot)
			wait += " !" + up
			use += fmt.Sprintf("    use-server %s%d if %s %s\n", backend, slot, port, up)
		}
		wait += " WAIT_END\n"
	}
	return wait + use
}

// encrypted completes the address of a port that only accepts TLS.
const encrypted = " ssl crt " + certificate

// detour is where HAProxy gets connections from itself that turned out to be encrypted.
const detour = "abns@devctl-endpoint accept-proxy"

// clients returns the ports for Redis clients.
func clients(spec api.BalancerSpec) string {
	ports := []string{fmt.Sprint(":", spec.Port)}
	if spec.Shards > 0 {
		ports = append(ports, fmt.Sprintf(":%d-%d", api.RedisPort(1), api.RedisPort(spec.Shards)))
		ports = append(ports, fmt.Sprint(":", api.AllRedisMemberPorts(spec.Shards)))
	}
	const ready = "{ nbsrv(" + backend + ") ge 1 }"
	var b strings.Builder
	b.WriteString("# The virtual IP comes and goes: listen on every address.\nfrontend endpoint\n")
	for _, port := range ports {
		b.WriteString("    bind " + port)
		if spec.TLS == api.TLSRequired {
			b.WriteString(encrypted)
		}
		b.WriteString("\n")
	}
	if spec.TLS == api.TLSRequired {
		fmt.Fprintf(&b, "    # For connections that came while TLS was optional.\n    bind %s%s\n", detour, encrypted)
	}
	b.WriteString("    # After a reload, clients wait until devctld has put in the servers.\n    tcp-request inspect-delay 2s\n")
	if spec.TLS != api.TLSOptional {
		fmt.Fprintf(&b, "    tcp-request content accept if %s || WAIT_END\n    default_backend %s\n    maxconn %d\n\n", ready, backend, maxClients)
		return b.String()
	}
	fmt.Fprintf(&b, `    # An encrypted client has a connection in both frontends.
    tcp-request session set-var(sess.encrypted) fe_conn(endpoint-tls)
    tcp-request session reject if { fe_conn,add(sess.encrypted) gt %[5]d }
    # The first bytes of a client show whether it uses TLS.
    tcp-request content accept if { req.ssl_hello_type 1 } || { req.len gt 0 } %[1]s || WAIT_END
    use_backend endpoint-tls if { req.ssl_hello_type 1 }
    default_backend %[2]s

backend endpoint-tls
    server endpoint abns@devctl-endpoint send-proxy-v2

frontend endpoint-tls
    bind %[4]s%[3]s
    tcp-request inspect-delay 2s
    tcp-request content accept if %[1]s || WAIT_END
    default_backend %[2]s

`, ready, backend, encrypted, detour, maxClients)
	return b.String()
}
