package api

import (
	"cmp"
	"fmt"
	"net/netip"
)

// Limits of a Redis Cluster, because all members talk to each other.
const (
	MaxShards  = 64
	MaxMembers = 3 * MaxShards // primaries and replicas
)

// RedisPort returns the Redis port of a shard (1-based) on any data node. A node never runs two members of one shard,
// so the port is unique on a node. The port of the cluster bus is 10000 higher.
func RedisPort(shard int) int { return 7100 + shard }

// RedisBusPort returns the port at which the members of a shard talk to other members.
func RedisBusPort(shard int) int { return RedisPort(shard) + 10000 }

// RedisMemberPorts returns the ports that the members of a shard announce to clients if these connect through the endpoint.
// Each member has its own. At the endpoint, all of them lead to the shard's primary, like its RedisPort.
func RedisMemberPorts(shard int) PortRange {
	const before, count = 17200, 4
	return PortRange{First: before + count*(shard-1) + 1, Last: before + count*shard}
}

// AllRedisMemberPorts returns the RedisMemberPorts of the shards from 1 to shards.
func AllRedisMemberPorts(shards int) PortRange {
	return PortRange{First: RedisMemberPorts(1).First, Last: RedisMemberPorts(shards).Last}
}

// RedisShardPorts returns each port of the endpoint that leads to the primary of a shard.
func RedisShardPorts(shard int) []int {
	ports := []int{RedisPort(shard)}
	members := RedisMemberPorts(shard)
	for port := members.First; port <= members.Last; port++ {
		ports = append(ports, port)
	}
	return ports
}

// RedisSpec describes the Redis Cluster.
type RedisSpec struct {
	Shards        int   `json:"shards"`
	Replicas      int   `json:"replicas"`  // per shard
	MaxMemory     int64 `json:"maxMemory"` // bytes per instance
	NodeTimeoutMS int   `json:"nodeTimeoutMS"`
	// If a replica's copy is older than MaxLag seconds, the replica only takes over after the primary was away for
	// MaxWait seconds.
	MaxLag  int `json:"maxLag,omitempty"`
	MaxWait int `json:"maxWait,omitempty"`
	// Endpoint is the address of the load balancers, if clients must use it for all shards. Without it, clients connect to
	// the members directly.
	Endpoint string `json:"endpoint,omitempty"`
	// Open lets clients in without a login.
	Open bool `json:"open,omitempty"`
	// Engine is also that of new servers, unless they ask for another one.
	Engine Engine `json:"engine,omitempty"`
}

// Defaults for Redis failover, in seconds.
const (
	RedisMaxLag  = 10
	RedisMaxWait = 180
)

// Complete returns the spec with defaults for fields that an older devctl did not set.
func (s RedisSpec) Complete() RedisSpec {
	s.MaxLag, s.MaxWait = cmp.Or(s.MaxLag, RedisMaxLag), cmp.Or(s.MaxWait, RedisMaxWait)
	return s
}

// Names of the Redis Cluster's secrets.
const (
	SecretRedisAdmin       = "redis-admin"       // for the controller and the agents of data nodes
	SecretRedisReplication = "redis-replication" // for replicas that connect to primaries
	SecretRedisCheck       = "redis-check"       // for HAProxy's health checks
	SecretRedisApp         = "redis-app"         // for clients
)

// Redis ACL users, one for each purpose. Their passwords are the secrets for the same purpose.
const (
	RedisUserAdmin       = "admin"
	RedisUserReplication = "replication"
	RedisUserCheck       = "check"
	RedisUserApp         = "app"
)

// RedisAdminFile contains the password of Redis' admin user on data nodes, for when etcd does not respond. Only
// root can read it.
const RedisAdminFile = "/var/lib/devctl/redis-admin"

// RedisInstance is the state of one Redis process, as reported by the agent.
type RedisInstance struct {
	Shard     int    `json:"shard"` // 1-based, from the assignment
	Port      int    `json:"port"`
	NodeID    string `json:"nodeID"`              // CLUSTER MYID
	Role      string `json:"role"`                // primary | replica
	PrimaryID string `json:"primaryID,omitempty"` // only for replicas
	LinkUp    bool   `json:"linkUp"`              // only for replicas: master_link_status:up and no sync in progress
	Slots     int    `json:"slots"`               // number of hash slots of a primary
	State     string `json:"state"`               // cluster_state: ok | fail
	Offset    int64  `json:"offset"`              // replication offset
	Used      int64  `json:"used,omitempty"`      // bytes that count towards its maxmemory
	Data      int64  `json:"data,omitempty"`      // those of them that its keys take
	DiskFull  bool   `json:"diskFull,omitempty"`  // its data disk is full
	Direct    bool   `json:"direct,omitempty"`    // it sends clients to other members, or is not ready for RedisSpec.Endpoint
	// SharedPort is set if it announces RedisSpec.Endpoint, but none of its RedisMemberPorts.
	SharedPort bool `json:"sharedPort,omitempty"`
	// Copy says where the instance has a complete copy of its shard: on disk, in memory until its log is written, or
	// nowhere. It is unknown after an error, and empty if the agent is older.
	Copy string `json:"copy,omitempty"`
}

// LargestShard returns the bytes of memory that the fullest member uses, up to its limit.
func (d *Deployment) LargestShard(nodes []NodeRecord) (used int64) {
	for _, n := range nodes {
		for _, r := range n.Redis {
			used = max(used, r.Used)
		}
	}
	return min(used, d.Redis.MaxMemory)
}

// ShardUse is what the primary of a shard holds. The fields are as in a RedisInstance.
type ShardUse struct {
	Slots int   `json:"slots"`
	Used  int64 `json:"used"`
	Data  int64 `json:"data"`
}

// ShardUses returns what the nodes report about their primaries, by shard.
func ShardUses(nodes []NodeRecord) (uses map[int]ShardUse) {
	for _, n := range nodes {
		for _, r := range n.Redis {
			if r.Slots == 0 {
				continue
			}
			if uses == nil {
				uses = map[int]ShardUse{}
			}
			uses[r.Shard] = ShardUse{r.Slots, r.Used, r.Data}
		}
	}
	return uses
}

// AssignedShards returns the highest shard that has a member. A shard that has left the spec keeps its members until it is empty.
func AssignedShards(current []Assignment) (shards int) {
	for _, a := range current {
		shards = max(shards, a.Shard)
	}
	return shards
}

// Copies returns the shards of which the node has a complete copy on its disk.
func (r NodeRecord) Copies() (shards []int) {
	for _, member := range r.Redis {
		if member.Copy == CopyDisk {
			shards = append(shards, member.Shard)
		}
	}
	return shards
}

// Values of RedisInstance.Copy.
const (
	CopyNone    = "none"
	CopyMemory  = "memory"
	CopyDisk    = "disk"
	CopyUnknown = "unknown"
)

// RedisStatus is the state of the Redis Cluster, as the controller last saw it.
type RedisStatus struct {
	State         string        `json:"state"` // ok | fail | forming | none
	SlotsAssigned int           `json:"slotsAssigned"`
	Primaries     int           `json:"primaries"`
	Replicas      int           `json:"replicas"` // in sync
	Shards        []ShardStatus `json:"shards"`
	// Problems explain why the state is not ok, and what you must repair yourself. One sentence each.
	Problems []string `json:"problems,omitempty"`
	// Resharding is set while the number of shards changes.
	Resharding *Resharding `json:"resharding,omitempty"`
}

// Resharding is the progress of a change of the number of shards.
type Resharding struct {
	Shards    int `json:"shards"`    // at the end
	SlotsLeft int `json:"slotsLeft"` // that have yet to move
	// Emptied is set when the members of the surplus shards have no slots and no keys, and have left the cluster.
	Emptied bool `json:"emptied,omitempty"`
}

func (r Resharding) String() string {
	return fmt.Sprintf("changing to %d shards, slots left to move: %d", r.Shards, r.SlotsLeft)
}

// ShardStatus is one shard.
type ShardStatus struct {
	Slots    string        `json:"slots"` // for example 0-5460
	Primary  ShardMember   `json:"primary"`
	Replicas []ShardMember `json:"replicas"`
}

// ShardMember is one Redis instance of a shard.
type ShardMember struct {
	Node    string `json:"node"`
	Zone    string `json:"zone"`
	Address string `json:"address"` // host:port
	InSync  bool   `json:"inSync"`
}

// Placement is what the load balancers must know about other nodes. The leading controller writes it. A record only
// contains what its node says about itself, and that may be false.
type Placement struct {
	Redis     []RedisPlace `json:"redis"`     // the members of the Redis Cluster, sorted by shard, then node
	Balancers []string     `json:"balancers"` // the nodes that may hold the endpoint's address
}

// Addresses returns the addresses of the members' nodes, by name.
func (p Placement) Addresses() map[string]string {
	addresses := map[string]string{}
	for _, r := range p.Redis {
		addresses[r.Node] = r.Address.Addr().String()
	}
	return addresses
}

// RedisPlace is where a member of the Redis Cluster runs.
type RedisPlace struct {
	Node    string         `json:"node"`
	Shard   int            `json:"shard"` // 1-based
	Address netip.AddrPort `json:"address"`
}
