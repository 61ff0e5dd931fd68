package units

import (
	"fmt"
	"path"
	"strconv"
	"strings"

	"devctl/internal/api"
)

// KeyShard is the environment variable with the shard of a Redis member.
const KeyShard = "DEVCTL_SHARD"

// Redis returns the unit of a shard's member on a data node. Shards start at 1. Its redis.conf and users.acl are in
// api.ServicesDir, its append-only file and nodes.conf in api.DataDir. Before a clean stop, a replica takes over.
func Redis(shard int, image string) Unit {
	name := fmt.Sprintf("redis-%d.service", shard)
	s := container{
		image:      image,
		entrypoint: "redis-server",
		// Redis sends READY=1 when it has loaded its data, but only with the option --supervised.
		args:     []string{config(name, "redis.conf"), "--supervised", "systemd", "--daemonize", "no"},
		reads:    []string{config(name)},
		writes:   []string{data(name)},
		notifies: true,
		grace:    30, // waits up to 10 s for its replicas, then flushes the append-only file
	}.service()
	s.description = fmt.Sprintf("Redis Cluster member of shard %d", shard)
	s.documentation = "https://redis.io/docs/latest/operate/oss_and_stack/management/scaling/"
	s.environment = []string{fmt.Sprintf("%s=%d", KeyShard, shard)}
	s.yield = command{api.Daemon, "yield"}
	s.mend = command{api.Daemon, "mend"}
	s.startTimeout = "infinity" // loading the data may take long
	return s.unit(name)
}

// ServerSocket is where a Redis server on request also listens, inside its container.
const ServerSocket = "/tmp/redis.sock"

// Server returns the unit of one copy of a Redis server on request. It uses the node's network: a network of its own would take
// longer to create than the container.
func Server(server api.Service, number int) Unit {
	name := InstanceName(server, number)
	file, volume := server.Files[0].Path, server.Volumes[0]
	s := container{
		image:      server.Image,
		entrypoint: "redis-server",
		args:       []string{file, "--unixsocket", ServerSocket, "--supervised", "systemd"},
		volumes:    []string{config(name, InstanceFile(0)) + ":" + file + ":ro", volume.Name + ":" + volume.Target},
		notifies:   true,
		grace:      server.StopGrace,
	}.service()
	s.description = fmt.Sprintf("Copy %d of the Redis server %s", number, server.Name)
	s.documentation = "https://redis.io/docs/latest/operate/oss_and_stack/management/replication/"
	s.hardening, s.wants = limits(server), append(s.wants, prerequisites(server)...)
	s.startTimeout = "infinity" // loading the data may take long
	if server.Disk != "" {
		s.startPre = command{"/bin/sh", "-c", "'" + RequireDisk(server.Disk) + "'"}
	}
	if server.Instances > 1 {
		s.startPost = command{api.Daemon, "join", "%n"}
	}
	return s.unit(name)
}

// Sentinel returns the unit of a Redis Sentinel, which replaces the primaries of Redis servers on request. It writes what it knows
// to a file with its data. Its users.acl is in api.ServicesDir.
func Sentinel(image string) Unit {
	const name = "sentinel.service"
	s := container{
		image:      image,
		entrypoint: "/bin/sh",
		// It rewrites this file, which must exist.
		args: []string{"-c", `'touch "$$0" && exec redis-server "$$0" --sentinel "$$@"'`, path.Join(data(name), "sentinel.conf"),
			"--port", strconv.Itoa(api.SentinelPort), "--aclfile", config(name, "users.acl"), "--dir", data(name), "--supervised", "systemd", "--daemonize", "no"},
		reads:    []string{config(name)},
		writes:   []string{data(name)},
		notifies: true,
		grace:    5,
	}.service()
	s.description = "Redis Sentinel for the Redis servers with replicas"
	s.documentation = "https://redis.io/docs/latest/operate/oss_and_stack/management/sentinel/"
	return s.unit(name)
}

// HAProxy returns the unit of the load balancer on a worker. Its haproxy.cfg is in api.ServicesDir, its runtime API at
// api.HAProxySocket. A reload starts new workers and drops no connections.
func HAProxy(image string) Unit {
	const name = "haproxy.service"
	sockets := path.Dir(api.HAProxySocket)
	s := haproxy(name, image, sockets)
	s.description = "HAProxy in front of the Redis primaries"
	s.directory = strings.TrimPrefix(sockets, "/run/") // on a tmpfs, so a reboot deletes it
	return s.unit(name)
}

// haproxy returns a service that runs HAProxy with the haproxy.cfg of the unit.
func haproxy(name, image string, writes ...string) service {
	s := container{
		image:      image,
		entrypoint: "haproxy",
		args:       []string{"-Ws", "-f", config(name, "haproxy.cfg")}, // master and workers; READY=1 when they listen
		reads:      []string{config(name)},
		writes:     writes,
		// It starts as root and binds its ports. Then it continues as its own user in an empty root folder. The master
		// sends signals to the workers.
		capabilities: []string{"KILL", "NET_BIND_SERVICE", "SETGID", "SETUID", "SYS_CHROOT"},
		notifies:     true,
		grace:        10,
	}.service()
	s.documentation = "https://docs.haproxy.org/2.6/management.html"
	s.reload = command{podman, "kill", "--signal=USR2", "%N"}
	return s
}

// Keepalived returns the unit that holds the virtual IP on a load balancer. Its keepalived.conf and scripts are in
// api.ServicesDir. It cannot report that it is ready, so the unit is active when the process runs.
func Keepalived(image string) Unit {
	const name = "keepalived.service"
	s := container{
		image:      image,
		entrypoint: "keepalived",
		args:       []string{"--dont-fork", "--log-console", "--vrrp", "--use-file=" + config(name, "keepalived.conf")},
		reads:      []string{config(name)},
		// It changes addresses of interfaces, uses VRRP, which is an IP protocol, and runs check scripts as another
		// user.
		capabilities: []string{"NET_ADMIN", "NET_RAW", "SETGID", "SETUID"},
		grace:        5,
	}.service()
	s.description = "keepalived for the stack's virtual IP"
	s.documentation = "https://www.keepalived.org/manpage.html"
	// Units stop in reverse order, so the address moves before HAProxy stops.
	s.after = []string{"haproxy.service", ServicesProxyName}
	s.yield = command{api.Daemon, "leave"}
	s.reload = command{podman, "kill", "--signal=HUP", "%N"}
	return s.unit(name)
}

// Endpoint returns the unit that asks a cloud to move the endpoint's address to its worker, while the address should be
// there. It is a separate process, because it has rights in the cloud and the agent has none.
func Endpoint() Unit {
	const name = "devctl-endpoint.service"
	s := daemon("endpoint")
	s.description = "Keep the stack's address at this worker"
	s.documentation = "https://docs.aws.amazon.com/AWSEC2/latest/APIReference/API_AssociateAddress.html " +
		"https://docs.digitalocean.com/products/networking/reserved-ips/"
	s.environment = idle
	s.environmentFiles = append(s.environmentFiles, config(name, "endpoint.env"))
	// Units stop in reverse order, so the address moves before HAProxy stops.
	s.after = []string{"haproxy.service"}
	s.hardening = hardening([]string{"/run/devctl"}, nil)
	return s.unit(name)
}

// config returns the folder with a unit's files, or the path of a file in it.
func config(unit string, file ...string) string {
	return path.Join(append([]string{api.ServicesDir, unit}, file...)...)
}

// data returns the folder with a unit's data.
func data(unit string) string {
	return path.Join(api.DataDir, strings.TrimSuffix(unit, ".service"))
}
