package cluster

import (
	"regexp"
	"slices"

	"devctl/api"
	"devctl/internal/redis"
)

// A member that has not joined yet would tell clients that the cluster has no shards, and they would believe it. So each
// member starts without the commands that list the shards. Clients then ask another one. Other commands stay allowed,
// because clients retry after CLUSTERDOWN, but not after a refusal.

// clientLine matches the users of clients in an ACL file.
var clientLine = regexp.MustCompile(`(?m)^user (default|` + api.RedisUserApp + `) reset on .*$`)

// WithoutDiscovery returns the result of Files with which a member starts. The member's agent calls it, and not the
// controller: so it also applies under an older controller, and never without an agent that allows the commands later.
func WithoutDiscovery(files []api.File) []api.File {
	files = slices.Clone(files)
	for i := range files {
		files[i].Content = clientLine.ReplaceAllString(files[i].Content, "$0 -cluster|slots -cluster|shards -cluster|nodes")
	}
	return files
}

// allowDiscovery lets clients ask a running member for the shards.
func allowDiscovery() (commands []redis.Command) {
	for _, user := range []string{"default", api.RedisUserApp} { // mayDiscover asks about the last one
		commands = append(commands, redis.Command{"ACL", "SETUSER", user, "+cluster|slots", "+cluster|shards", "+cluster|nodes"})
	}
	return commands
}

// mayDiscover asks a member whether clients may ask it for the shards. The reply is OK or the reason why not.
func mayDiscover() redis.Command {
	return redis.Command{"ACL", "DRYRUN", api.RedisUserApp, "CLUSTER", "SHARDS"}
}

// readyForDiscovery reports whether the member still refuses to list the shards, although it knows the owner of each slot.
func (o observation) readyForDiscovery() bool {
	known := 0
	for _, n := range o.nodes {
		known += countSlots(n.slots)
	}
	return o.hidesShards && known == redis.SlotCount
}

// startDiscovery does what the members' agents do too. So a cluster that is reported as ready already lists its shards.
func (p *picture) startDiscovery() (steps []step) {
	for _, m := range p.members {
		if p.seen[m.Address].readyForDiscovery() {
			for _, command := range allowDiscovery() {
				steps = append(steps, step{m.Address, command, ""})
			}
		}
	}
	return steps
}
