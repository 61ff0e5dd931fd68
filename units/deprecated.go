package units

import (
	"fmt"

	"devctl/api"
)

// The packages of these products import this one, so this file cannot call them. A test checks that both
// build the same units.

const defaultBalancer = "haproxy.service"

// KeyShard is the environment variable with the shard of a Redis member.
//
// Deprecated: Only the unit that Redis returns needs it.
const KeyShard = "DEVCTL_SHARD"

// Redis returns the unit of a shard's member on a data node. Shards start at 1.
//
// Deprecated: Build your own unit from a Container. `devctl render units` prints those of devctl.
func Redis(shard int, image string) Unit {
	name := fmt.Sprintf("redis-%d.service", shard)
	s := Container{
		Image: image, Entrypoint: "redis-server", Notifies: true, Grace: 30,
		Args:  []string{Config(name, "redis.conf"), "--supervised", "systemd", "--daemonize", "no"},
		Reads: []string{Config(name)}, Writes: []string{Data(name)},
	}.Service()
	s.Description = fmt.Sprintf("Redis Cluster member of shard %d", shard)
	s.Documentation = "https://redis.io/docs/latest/operate/oss_and_stack/management/scaling/"
	s.Environment = []string{fmt.Sprintf("%s=%d", KeyShard, shard)}
	s.Yield, s.Mend = Command{api.Daemon, "yield"}, Command{api.Daemon, "mend"}
	s.StartTimeout = "infinity"
	return s.Unit(name)
}

// HAProxy returns the unit of the load balancer on a worker.
//
// Deprecated: Build your own unit from a Container. `devctl render units` prints those of devctl.
func HAProxy(image string) Unit {
	const name, sockets = defaultBalancer, "devctl/haproxy"
	s := Container{
		Image: image, Entrypoint: "haproxy", Notifies: true, Grace: 10,
		Args:  []string{"-Ws", "-f", Config(name, "haproxy.cfg")},
		Reads: []string{Config(name)}, Writes: []string{"/run/" + sockets},
		Capabilities: []string{"KILL", "NET_BIND_SERVICE", "SETGID", "SETUID", "SYS_CHROOT"},
	}.Service()
	s.Description = "HAProxy in front of the Redis primaries"
	s.Documentation = "https://docs.haproxy.org/3.0/management.html"
	s.Directory = sockets
	s.Yield = Command{api.Daemon, "leave"}
	s.Reload = Command{Podman, "kill", "--signal=USR2", "%N"}
	return s.Unit(name)
}

// Keepalived returns the unit that holds the virtual IP on a load balancer.
//
// Deprecated: Build your own unit from a Container. `devctl render units` prints those of devctl.
func Keepalived(image string) Unit {
	const name = "keepalived.service"
	s := Container{
		Image: image, Entrypoint: "keepalived", Grace: 5,
		Args:         []string{"--dont-fork", "--log-console", "--vrrp", "--use-file=" + Config(name, "keepalived.conf")},
		Reads:        []string{Config(name)},
		Capabilities: []string{"NET_ADMIN", "NET_RAW", "SETGID", "SETUID"},
	}.Service()
	s.Description = "keepalived for the stack's virtual IP"
	s.Documentation = "https://www.keepalived.org/manpage.html"
	s.After = []string{defaultBalancer, ServicesProxyName}
	s.Urgent = true
	s.Yield = Command{api.Daemon, "leave"}
	s.Reload = Command{Podman, "kill", "--signal=HUP", "%N"}
	return s.Unit(name)
}
