package cluster

import (
	"fmt"

	"devctl/api"
	"devctl/units"
)

// KeyShard is the environment variable with the shard of a Redis member.
const KeyShard = "DEVCTL_SHARD"

// MemberUnit returns the unit of a shard's member on a data node. Shards start at 1. Its redis.conf and users.acl are in
// api.ServicesDir, its append-only file and nodes.conf in api.DataDir. Before a clean stop, a replica takes over.
func MemberUnit(shard int, image string) units.Unit {
	name := fmt.Sprintf("redis-%d.service", shard)
	s := units.Container{
		Image:      image,
		Entrypoint: "redis-server",
		// Redis sends READY=1 when it has loaded its data, but only with the option --supervised.
		Args:     []string{units.Config(name, "redis.conf"), "--supervised", "systemd", "--daemonize", "no"},
		Reads:    []string{units.Config(name)},
		Writes:   []string{units.Data(name)},
		Notifies: true,
		Grace:    30, // waits up to 10 s for its replicas, then flushes the append-only file
	}.Service()
	s.Description = fmt.Sprintf("Redis Cluster member of shard %d", shard)
	s.Documentation = "https://redis.io/docs/latest/operate/oss_and_stack/management/scaling/"
	s.Environment = []string{fmt.Sprintf("%s=%d", KeyShard, shard)}
	s.Yield = units.Command{api.Daemon, "yield"}
	s.Mend = units.Command{api.Daemon, "mend"}
	s.StartTimeout = "infinity" // loading the data may take long
	return s.Unit(name)
}
